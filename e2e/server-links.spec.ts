/**
 * Tests a group on `flotilla serve` that mixes browsers with and without WebRTC, including a lost server connection.
 */
import { once } from 'node:events';
import { expect, test as base } from './fixtures.ts';
import { serve, through } from './served.ts';

const test = base.extend<{ readonly server: string }>({
  server: async ({ profile }, use) => {
    const { server, address } = await serve(0, '--data', profile);
    await use(address);
    server.kill('SIGTERM');
    await once(server, 'exit');
  },
});

test('a browser without WebRTC shares a group with one that has it, is cut off from the server, and catches up @long', async ({
  cluster,
  lists,
  server,
}) => {
  let hasWebRtc = true;
  const enter = through(server, () => hasWebRtc);
  const group = await cluster({ members: 1, isolation: 'browser', ...lists(), enter });
  const [a] = group.members;
  await expect.poll(async () => (await a.status()).server).toEqual({ isHosted: true, problem: null });
  hasWebRtc = false;
  const b = await group.join();
  expect(await b.propose('one')).toBe(1);
  const isolated = await group.isolate(b);
  expect(await a.propose('two')).toBe(2);
  await expect.poll(async () => (await b.status()).quorum.reached).toBe(false);
  expect(await b.state()).toEqual(['one']);
  await isolated.undo();
  await expect.poll(() => b.state()).toEqual(['one', 'two']);
  expect(await b.propose('three')).toBe(3);
});
