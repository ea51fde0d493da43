/**
 * The process of a member that has filled a board, so that a newcomer's CPU time does not include the sender's.
 * It sends its invite to the parent process, and then connects to one newcomer at a time.
 */
import { createGroup } from '../../src/node/index.ts';
import { createTransport } from '../../src/transport/custom/index.ts';
import { fillBoard, memberOptions } from './workload.ts';

const [cards, start, edits = 0] = process.argv.slice(2);

const transport = createTransport();
const group = await createGroup({
  ...memberOptions,
  transport,
  ...(start === 'log' && { snapshots: { newcomersSkipLog: false } }),
});

await fillBoard(group, Number(cards), Number(edits));

let channel: ReturnType<typeof transport.addChannel> | undefined;
process.on('message', (message: Uint8Array | 'connect' | 'disconnect') => {
  if (message === 'connect') channel = transport.addChannel({ send: (bytes) => void process.send?.(bytes) });
  else if (message === 'disconnect') channel?.close();
  else channel?.receive(message);
});
process.on('disconnect', () => process.exit());
process.send?.(group.invite);
