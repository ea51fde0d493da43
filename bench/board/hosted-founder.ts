/** The process of a page that has filled a board on a server, and keeps it open. It sends its invite to its parent. */
import { newBrowser, openVisitor } from '../../scripts/shared/serve-process.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import { fillBoard, memberOptions } from './workload.ts';

const [address = '', cards, edits] = process.argv.slice(2);

const { host } = await openVisitor(await newBrowser());
const group = await host.create(memberOptions.machine, signalingOf(address));
await new Promise<void>((resolve) => {
  group.on('status', () => {
    if (![null, group.memberId].includes(group.status().member.leader)) resolve();
  });
});
await fillBoard(group, Number(cards), Number(edits));

process.on('disconnect', () => process.exit());
process.send?.(group.invite);
