/** `minDurableCopies` with a real server, real disks, and members of the previous release. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket as NodeSocket } from 'ws';
import type { Entry, NodeId } from '../../src/core/types.ts';
import type { Host } from '../../src/host/host.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { encodeLogCommand, maxVersion, sessionId } from '../../src/machine/log/log-command.ts';
import { encodeMinimum } from '../../src/machine/log/disguises.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import * as node from '../../src/node/index.ts';
import { openHostWith } from '../../src/node/node-host.ts';
import { restoreMember } from '../../src/host/public-api.ts';
import { socketConnect } from '../../src/transport/socket/socket-connection.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { list, type List, Tabs } from '../host/tabs.ts';
import { mount, polling } from '../server/mounted.ts';
import { type Build, released } from './released-code.ts';
import { notesBy, signedNotesBy } from './server-groups.ts';
import { lenient } from './lenient.ts';

const today: Build = { ...node, defineMachine, openHostWith, socketConnect };

async function browser(build: Build = today): Promise<{ host: Host; database: node.LevelDatabase }> {
  const database = await build.LevelDatabase.open(join(temporaryFolder(), 'browser'));
  const open = (url: string): WebSocket => new NodeSocket(url) as unknown as WebSocket;
  const connect = build.socketConnect({ open, webRtc: null });
  const host = await build.openHostWith(database, { openWebSocket: open, connect, configuration: {} });
  onTestFinished(() => {
    host.close();
    return database.close();
  });
  return { host, database };
}

test('the example of the guide resolves once a second disk has joined', async () => {
  const guide = readFileSync(new URL('../../docs/guides/persistence.md', import.meta.url), 'utf8');
  const [, example = ''] = /## Minimum durability.*?```ts\n(.*?)```/s.exec(guide) ?? [];
  const tabs = new Tabs();
  tabs.durability = 'strict';
  const shown: string[] = [];
  const createGroup = ({ signaling, minDurableCopies }: { signaling: string; minDurableCopies: number }) =>
    tabs.open(0).create(list, signaling, { minDurableCopies });
  const scope = { createGroup, machine: list, show: (text: string) => shown.push(text) };
  const finished = runInNewContext(`(async () => { ${example}; return group; })()`, scope) as Promise<List>;
  await tabs.until(() => shown.some((text) => text.startsWith('waiting for more devices')), 'the cause');
  await tabs.opened(tabs.open(1).join(list, shown.find((text) => !text.startsWith('waiting')) ?? ''));
  expect(await tabs.outcome(finished)).toMatchObject({ state: ['milk'], minDurableCopies: 1 });
});

test('the server and one page are two disks, for the page and for the backend, also after a restart', async () => {
  const mounted = await mount();
  const board = { name: 'board', machine: list };
  const backend = await mounted.flotilla.open({ ...board, minDurableCopies: 2 });
  const cause = { kind: 'too-few-copies', required: 2, available: 1 };
  await expect.poll(() => backend.status().cause, polling).toEqual(cause);
  await expect(backend.propose('no', { timeoutMs: 200 })).rejects.toMatchObject({ outcome: 'not-done' });
  const waiting = backend.propose('backend', { timeoutMs: Infinity });

  const { host, database } = await browser();
  const page = await host.join(list, backend.invite, { autopilot: { voters: 1 } });
  expect(await waiting).toBe(1);
  expect(await page.propose('page')).toBe(2);
  expect(page.members.list.find(({ id }) => id === page.memberId)?.kind).toBe('learner');
  page.close();

  const reopened = await (await mounted.restart()).flotilla.open(board);
  await expect.poll(() => reopened.status().cause, polling).toEqual(cause);
  await reopened.setMinDurableCopies(1);
  expect(await reopened.propose('alone')).toBe(3);

  const parts: Uint8Array<ArrayBuffer>[] = [];
  for await (const part of database.export(page.id)) parts.push(new Uint8Array(part));
  const { host: other } = await browser();
  const restored = await other.open(list, await restoreMember(other, new Blob(parts), 'group'));
  expect([restored.minDurableCopies, restored.state]).toEqual([2, ['backend', 'page']]);
});

test.each([
  ['without', notesBy],
  ['with', signedNotesBy],
])('D16 a released page follows the minimum, %s access control, and counts as a disk', async (_, by) => {
  const machineOf = (build: Build) => lenient(by(build.defineMachine)) as ReturnType<typeof notesBy>;
  const { flotilla } = await mount();
  const page = await (await browser()).host.create(machineOf(today), signalingOf(flotilla.address('board')));
  await expect.poll(() => page.status().server?.isHosted, polling).toBe(true);
  const old = await (await browser(released)).host.join(machineOf(released), page.invite);
  expect(await old.propose('old')).toBe(1);
  // A page that has not applied that command takes the group for new, and seals it.
  await page.barrier();
  await page.setMinDurableCopies(3);
  expect(await old.propose('again')).toBe(2);
  expect([await page.propose('new'), old.minDurableCopies]).toEqual([3, 3]);
});

test('D16 the minimum needs its mark, and has the same snapshot as in the previous release', () => {
  const current = new ReplicatedMachine(notesBy(defineMachine));
  const old = new released.ReplicatedMachine(notesBy(released.defineMachine));
  const entry = (sequence: number, versionLimit: number): Entry => {
    const header = { elapsedMs: 0, wallTime: 0, proposer: 'a' as NodeId, session: sessionId('a', 0), known: 0 };
    const data = encodeLogCommand({ ...header, sequence, versionLimit, payload: encodeMinimum(2) });
    return { index: sequence, term: 1, kind: 'command', data };
  };
  // A leader of 0.2.0 has written the group's ordinary version limit.
  for (const machine of [current, old]) {
    expect(machine.apply(entry(1, 1))).toMatchObject({ verdict: { kind: 'rejected' } });
  }
  expect(current.minDurableCopies).toBeNull();
  for (const machine of [current, old]) machine.apply(entry(2, maxVersion));
  expect([current.minDurableCopies, current.version]).toEqual([2, 1]);
  expect(current.snapshot()).toEqual(old.snapshot());
});
