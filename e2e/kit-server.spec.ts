/** Tests `flotilla/playwright` with groups on a server: one that it starts, and one that is already running. */
import { once } from 'node:events';
import { join } from 'node:path';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import type { RegisterCommand } from '../toolkit/simulation/clients/register-machine.ts';
import { expect, test } from './fixtures.ts';
import { serve, through } from './served.ts';

const put = (id: number, key: string): RegisterCommand => ({ id, key, input: { operation: 'put', value: id } });

test('commands survive a freeze, a kill and a restart of the server that the cluster starts @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 2, server: { args: ['--snapshot-threshold', '1000'] } });
  const [a, b] = group.members;
  expect(await group.untilLeader()).toBe(group.server);

  for (const [id, fault] of (['freeze', 'kill'] as const).entries()) {
    await a.propose(put(id, fault));
    await group.server[fault]();
    await expect(b.read({ timeoutMs: 500 })).rejects.toMatchObject({ code: 'TIMEOUT' });
    expect(await group.describe()).toContain(`active fault: ${fault} the server`);
    await group.heal();
    await expect(group).toHaveOneLeader();
  }

  // With every page closed, only the server's data directory can supply the state.
  for (const member of [a, b]) await member.close();
  await group.server.restart();
  const c = await group.join();
  expect((await c.read()).values).toEqual({ freeze: 0, kill: 1 });
});

test('opens a page that has its own server, and injects faults into the links to it @long', async ({
  cluster,
  lists,
  profile,
}) => {
  const { server, address } = await serve(0, '--data', join(profile, 'data'));
  try {
    // Without WebRTC, no other member can relay a command around a fault.
    const group = await cluster({ ...lists(), enter: through(address, () => false) });
    const [a, b, c] = group.members;
    await expect(group.server.kill()).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });

    const partition = await group.partition([c], [group.server]);
    const late = c.propose('late');
    await a.propose('early');
    expect(await c.state()).toEqual([]);
    await partition.undo();
    await late;

    // The timeout exceeds the latency of one direction, but not that of both.
    await group.slow(b, group.server, 600);
    await expect(b.propose('slow', { timeoutMs: 1000 })).rejects.toMatchObject({ outcome: 'unknown' });
    await group.heal();
    await expect.poll(() => a.state()).toEqual(['early', 'late', 'slow']);
    await expect(group).toAgree();
  } finally {
    server.kill('SIGKILL');
    await once(server, 'exit');
  }
});

test("starts and stops the application's own command, with its child processes @long", async ({ cluster, profile }) => {
  const port = await freePort();
  const script = '"$0" "$1" serve --port "$2" --data "$3"; true';
  const command = ['sh', '-c', script, process.execPath, at('toolkit/bin/cli.ts'), String(port), profile];
  const group = await cluster({ members: 0, server: { command, port } });
  const isUp = (): Promise<boolean> => fetch(`http://127.0.0.1:${port}/`).then(Boolean, () => false);
  await expect(cluster({ members: 0, server: { port } })).rejects.toThrow(`port ${port} is in use`);
  const stopped = await group.server.stop();
  expect(await isUp()).toBe(false);
  await stopped.undo();
  expect(await isUp()).toBe(true);
});

test('explains a wrong `server` option @long', async ({ cluster, lists }) => {
  await expect(cluster({ server: 'ws://localhost' as never })).rejects.toThrow("server must be true, 'external'");
  await expect(cluster({ server: { port: -1 } })).rejects.toThrow('server.port');
  await expect(cluster({ server: 'external' })).rejects.toThrow('needs the `url`');
  await expect(cluster({ server: { command: ['no-such-program'], port: await freePort() } })).rejects.toThrow('ENOENT');
  await expect(cluster({ ...lists(), members: 1, server: 'external' })).rejects.toThrow('without a server');
});

test("the guide's example: a page waits for its server, and loses nothing @long", async ({ cluster }) => {
  const group = await cluster({ members: 2, server: true });
  const [a, b] = group.members;
  const outage = await group.server.kill();
  const late = a.propose(put(1, 'milk'));
  await outage.undo();
  await late;
  expect((await b.read()).values).toEqual({ milk: 1 });
});
