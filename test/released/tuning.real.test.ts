/** The tuning options on real links: through a server's socket, over WebRTC, and with the previous release. */
import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket as NodeSocket } from 'ws';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import * as node from '../../src/node/index.ts';
import { openHostWith } from '../../src/node/node-host.ts';
import { socketConnect } from '../../src/transport/socket/socket-connection.ts';
import { SignalingProcess } from '../../scripts/shared/signaling-process.ts';
import { compileCommand } from '../compiled-command.ts';
import { freshDirectory, ServerProcess } from '../cli/server-process.ts';
import { type Build, released } from './released-code.ts';
import { notesBy } from './server-groups.ts';
import { lenient } from './lenient.ts';

type Notes = Group<readonly string[], string, number>;

const today: Build = { ...node, defineMachine, openHostWith, socketConnect };
const notes = lenient(notesBy(defineMachine));
const patiently = { timeout: 30_000 };
const tuned = { compression: true, snapshots: { trailingEntries: 0 } };
const text = 'x'.repeat(900_000);

const bulkBytes = (group: Notes, direction: 'sent' | 'received'): number =>
  group.metrics().traffic[direction].bulk.bytes;

async function openHost(build: Build, links: 'socket' | 'webrtc'): Promise<Host> {
  const open = (url: string): WebSocket => new NodeSocket(url) as unknown as WebSocket;
  const database = await build.LevelDatabase.open(freshDirectory());
  const connect = build.socketConnect({ open, webRtc: null });
  const host = await (links === 'webrtc'
    ? build.openNodeHost({ database, iceServers: [] })
    : build.openHostWith(database, { openWebSocket: open, connect, configuration: {} }));
  onTestFinished(() => {
    host.close();
    return database.close();
  });
  return host;
}

test('a server with long heartbeats exchanges compressed snapshots, and keeps a released page as a follower', async () => {
  const timing = ['--heartbeat-interval-ms', '2500', '--election-timeout-ms', '10000'];
  const server = await ServerProcess.start(freshDirectory(), ...timing);
  const creator = await (await openHost(today, 'socket')).create(notes, server.signaling, tuned);
  await expect.poll(() => creator.status().member.role, patiently).toBe('follower');
  // The server copies a snapshot after 4 MiB, and then retains one large command. It can ask before the creator has
  // applied the last command, which the snapshot then lacks, so that command is a short one.
  for (let i = 0; i < 4; i++) await creator.propose('x'.repeat(1_040_000));
  await creator.snapshot();
  const sent = bulkBytes(creator, 'sent');
  await creator.propose('x'.repeat(40_000));
  const page = async (): Promise<Notes> => (await openHost(today, 'socket')).join(notes, creator.invite, tuned);
  await expect
    .poll(async () => {
      const joined = await page();
      await joined.barrier();
      expect(joined.state).toHaveLength(5);
      return bulkBytes(joined, 'received');
    }, patiently)
    .toBeLessThan(text.length);
  expect(bulkBytes(creator, 'sent') - sent).toBeLessThan(text.length);

  const old = await (await openHost(released, 'socket')).join(notesBy(released.defineMachine), creator.invite);
  expect(await old.propose('old')).toBe(6);
  let losses = 0;
  let heartbeats = 0;
  old.on('trace', ({ name }) => {
    if (name.startsWith('Become')) losses++;
    if (name === 'ReceiveHeartbeat') heartbeats++;
  });
  // A quiet leader sends one every 4 s.
  await expect.poll(() => heartbeats, { timeout: 60_000 }).toBeGreaterThan(7);
  expect(losses).toBe(0);
}, 120_000);

test('over WebRTC, snapshots are compressed only for pages with the option', async () => {
  const signaling = await SignalingProcess.start([]);
  onTestFinished(() => signaling.stop());
  const oldNotes = notesBy(released.defineMachine);
  const creator = await (await openHost(today, 'webrtc')).create(notes, signaling.url, tuned);
  await creator.propose(text);
  await creator.snapshot();
  const current = await (await openHost(today, 'webrtc')).join(notes, creator.invite, tuned);
  expect(await current.propose('current')).toBe(2);
  expect(bulkBytes(current, 'received')).toBeLessThan(text.length / 10);
  const old = await (await openHost(released, 'webrtc')).join(oldNotes, creator.invite);
  expect(await old.propose('old')).toBe(3);
  expect(bulkBytes(old, 'received')).toBeGreaterThan(text.length);

  const oldCreator = await (await openHost(released, 'webrtc')).create(oldNotes, signaling.url, tuned);
  await oldCreator.propose(text);
  await oldCreator.snapshot();
  const joined = await (await openHost(today, 'webrtc')).join(notes, oldCreator.invite, tuned);
  expect(await joined.propose('current')).toBe(2);
  expect(joined.metrics().counters.snapshotsInstalled).toBe(1);
  expect(bulkBytes(joined, 'received')).toBeLessThan(text.length / 10);
}, 120_000);

test('`flotilla inspect` writes, inspects and imports a compressed file', async () => {
  const data = freshDirectory();
  const files = freshDirectory();
  const database = await node.LevelDatabase.open(data);
  const host = await node.openNodeHost({ database });
  await (await host.create(notesBy(defineMachine), null)).propose(text);
  host.close();
  await database.close();
  const cli = await compileCommand('toolkit/bin/cli.ts');
  const inspect = (...args: string[]): string =>
    execFileSync(process.execPath, [cli, 'inspect', ...args], { encoding: 'utf8' });
  const file = join(files, 'backup.gz');
  const report = inspect(data, '--export', file, '--compress');
  expect(statSync(file).size).toBeLessThan(text.length / 10);
  expect(inspect(file)).toBe(report);
  expect(inspect(join(files, 'restored'), '--import', file, '--as', 'group')).toContain('all records are intact');
}, 60_000);
