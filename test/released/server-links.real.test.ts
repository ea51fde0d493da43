/** Pages of today and of the previous release share a group through the server of either. */
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket as NodeSocket } from 'ws';
import { joinByInvite } from '../../src/host/public-api.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import * as node from '../../src/node/index.ts';
import { openHostWith } from '../../src/node/node-host.ts';
import { socketConnect } from '../../src/transport/socket/socket-connection.ts';
import { freshDirectory, ServerProcess } from '../cli/server-process.ts';
import { type Build, released, releasedCli } from './released-code.ts';
import { notesBy } from './server-groups.ts';
import { lenient } from './lenient.ts';

const today: Build = { ...node, defineMachine, openHostWith, socketConnect };
const notes = lenient(notesBy(defineMachine));
const patiently = { timeout: 30_000 };

/** Opens a host without WebRTC, and records the kind of each WebSocket that it opens. */
async function browser(build: Build) {
  const sockets: string[] = [];
  const open = (url: string): WebSocket => {
    sockets.push(url.includes('/link/') ? 'link' : 'signaling');
    return new NodeSocket(url) as unknown as WebSocket;
  };
  const database = await build.LevelDatabase.open(freshDirectory());
  const connect = build.socketConnect({ open, webRtc: null });
  const host = await build.openHostWith(database, { openWebSocket: open, connect, configuration: {} });
  onTestFinished(() => {
    host.close();
    return database.close();
  });
  return { host, sockets };
}

test.each([
  ["today's", undefined],
  ['the released', releasedCli],
])('old and new pages join and write through %s server', async (_, cli) => {
  const server = await ServerProcess.startWith(cli, freshDirectory());
  const creator = await (await browser(today)).host.create(notes, server.signaling);
  await creator.propose('created');
  await expect.poll(() => creator.status().member.role, patiently).toBe('follower');
  const { invite } = creator;

  const oldBrowser = await browser(released);
  const old = await oldBrowser.host.join(notesBy(released.defineMachine), invite);
  await old.propose('old');
  const newBrowser = await browser(today);
  const page = await joinByInvite({ machine: notes, invite }, (action) => action(newBrowser.host));
  expect(page.state).toEqual(['created', 'old']);
  await page.propose('new');
  await expect.poll(() => old.state, patiently).toEqual(['created', 'old', 'new']);
  expect([oldBrowser.sockets, newBrowser.sockets]).toEqual([['signaling'], ['signaling']]);
});
