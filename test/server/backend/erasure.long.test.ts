/** `users.erase` on a backend, in virtual time. `erasure.real.test.ts` searches real stores for traces. */
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';

const machine = defineMachine({
  name: 'notes',
  initial: 0,
  may: 'editor',
  apply: (count, _text: string) => ({ state: count + 1, result: null }),
});
const board = { name: 'test', machine };

async function start() {
  const cluster = await openCluster({ machine, members: 1, server: {} });
  onTestFinished(() => cluster.close());
  const { server } = cluster;
  const backend = await server.run((flotilla) => flotilla.open(board));
  await cluster.wait(backend.propose('first'));
  return { cluster, server, backend };
}

test('P41 no member can read the commands from before an erasure', async () => {
  const { cluster, backend } = await start();
  await cluster.wait(backend.users.erase('eve'));
  await cluster.join();
  for (const group of [backend, ...cluster.members.map((member) => member.group)]) {
    const first = async () => group.commands({ from: 1 }).next();
    await expect(cluster.wait(first())).rejects.toMatchObject({ code: 'COMPACTED' });
  }
});

test('P41 an erasure is incomplete until a change feed has read the earlier commands', async () => {
  const { cluster, server, backend } = await start();
  const feed = await server.run((flotilla) => flotilla.changes({ ...board, feed: 'sql', after: null }));
  const changes = feed[Symbol.asyncIterator]();
  await cluster.wait(changes.next());
  await cluster.wait(backend.propose('unread'));
  await expect(cluster.wait(backend.users.erase('eve', { timeoutMs: 3000 }))).rejects.toMatchObject({
    code: 'TIMEOUT',
    outcome: 'unknown',
    message: expect.stringContaining('change feed') as string,
  });
  expect((await cluster.wait(changes.next())).value).toMatchObject({ command: 'unread' });
  const next = changes.next();
  await cluster.wait(backend.users.erase('eve'));
  await cluster.wait(backend.propose('later'));
  expect((await cluster.wait(next)).value).toMatchObject({ command: 'later' });
});
