/**
 * The process of a member that has filled a board, so that a newcomer's CPU time does not include the sender's.
 * It sends its invite to the parent process, and then connects to one newcomer at a time.
 */
import { createGroup } from '../../src/node/index.ts';
import { createTransport } from '../../src/transport/custom/index.ts';
import { additionsOf, memberOptions } from './workload.ts';

const [cards, start] = process.argv.slice(2);
const batch = 50;

const transport = createTransport();
const group = await createGroup({
  ...memberOptions,
  transport,
  ...(start === 'snapshot' && { snapshots: { newcomersSkipLog: true } }),
});

// A snapshot holds the results that their proposer has not acknowledged yet, which after one burst would be all.
const additions = additionsOf(Number(cards));
while (additions.length > 0) await Promise.all(additions.splice(0, batch).map((command) => group.propose(command)));
await group.snapshot();

let channel: ReturnType<typeof transport.addChannel> | undefined;
process.on('message', (message: Uint8Array | 'connect' | 'disconnect') => {
  if (message === 'connect') channel = transport.addChannel({ send: (bytes) => void process.send?.(bytes) });
  else if (message === 'disconnect') channel?.close();
  else channel?.receive(message);
});
process.on('disconnect', () => process.exit());
process.send?.(group.invite);
