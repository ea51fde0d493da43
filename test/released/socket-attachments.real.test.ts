/** A hibernating socket may survive a deployment or a rollback, so its attachment is a released format. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import type { ClientMessage } from '../../signaling-server/protocol.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { countingPage } from '../server/edge/counting-page.ts';
import { listBy } from '../server/edge/machines.ts';
import { Workerd } from '../server/edge/workerd.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { lenient } from './lenient.ts';
import { releasedEntry } from './released-code.ts';

const list = lenient(listBy(defineMachine));
const released = (folder: string): string => releasedEntry(`${folder}/index.js`);
const current = (folder: string): string => resolve('src', folder, 'index.ts');
const directions = [
  { change: 'an update', before: released, after: current },
  { change: 'a rollback', before: current, after: released },
];

/** A module, and the call of its export that creates the server. */
type Version = readonly [module: string, call: string];

const signalingIn = (build: typeof current): Version => [build('server/edge/signaling'), 'signalingWorker()'];

/**
 * workerd cannot deploy while it runs, so this Worker contains both versions. After `/deploy`, an object's next event
 * goes to a new instance of the second, with the same sockets and storage.
 */
const source = (before: Version, after: Version): string => `
import * as before from ${JSON.stringify(before[0])};
import * as after from ${JSON.stringify(after[0])};

let server = before.${before[1]};
const next = after.${after[1]};

export class Deployed {
  instances = new Map();
  constructor(context, env) {
    Object.assign(this, { context, env });
  }
  get instance() {
    const Class = server.SignalingObject ?? server.GroupObject;
    if (!this.instances.has(Class)) this.instances.set(Class, new Class(this.context, this.env));
    return this.instances.get(Class);
  }
  fetch(request) {
    if (!request.url.includes('/attachments/')) return this.instance.fetch(request);
    return Response.json(this.context.getWebSockets().map((socket) => socket.deserializeAttachment()));
  }
  alarm() { return this.instance.alarm(); }
  webSocketMessage(socket, message) { return this.instance.webSocketMessage(socket, message); }
  webSocketClose(socket) { return this.instance.webSocketClose(socket); }
}

export default {
  fetch(request, env) {
    const [, action, name] = new URL(request.url).pathname.split('/');
    if (action === 'attachments') return env.GROUPS.get(env.GROUPS.idFromName(name)).fetch(request);
    if (action !== 'deploy') return server.fetch(request, env);
    server = next;
    return Response.json(null);
  },
};
`;

function start(before: Version, after: Version): Promise<Workerd> {
  const entry = join(temporaryFolder(), 'worker.js');
  writeFileSync(entry, source(before, after));
  const config = {
    durable_objects: { bindings: ['SIGNALING', 'GROUPS'].map((name) => ({ name, class_name: 'Deployed' })) },
    migrations: [{ tag: 'v1', new_sqlite_classes: ['Deployed'] }],
  };
  return Workerd.start({ entry, config });
}

const topic = 'room';
const network = '192.0.2.1';
const anyNumber: unknown = expect.any(Number);

/** Connects, joins the topic and asks for its bootstrap token. */
async function enter(workerd: Workerd) {
  const socket = new WebSocket(workerd.at('/signaling'), ['flotilla'], { headers: { 'cf-connecting-ip': network } });
  onTestFinished(() => socket.terminate());
  const messages: { readonly peer?: string }[] = [];
  socket.on('message', (data: Buffer) => messages.push(JSON.parse(data.toString()) as object));
  const send = (message: ClientMessage): void => socket.send(JSON.stringify(message));
  const receives = (part: object) => expect.poll(() => messages).toContainEqual(expect.objectContaining(part));
  await once(socket, 'message');
  send({ type: 'join', topic, founding: 'ask' });
  await receives({ type: 'joined' });
  return { socket, send, receives, name: messages[0]?.peer ?? '' };
}

test.each(directions)('signaling sockets keep their names and order after $change', async ({ before, after }) => {
  const workerd = await start(signalingIn(before), signalingIn(after));
  const ann = await enter(workerd);
  const ben = await enter(workerd);
  expect(await workerd.act('attachments', 'signaling')).toContainEqual({
    name: ben.name,
    network,
    faults: 0,
    lastFault: anyNumber,
    lastReceivedAt: anyNumber,
    topics: [{ topic, since: anyNumber, unanswered: 0, hasReply: false, joined: 1, asked: 1, isFounded: false }],
  });

  await workerd.act('deploy');
  ann.send({ type: 'relay', topic, to: ben.name, data: 'offer' });
  await ben.receives({ type: 'relay', from: ann.name, data: 'offer' });
  const eve = await enter(workerd);
  await eve.receives({ peers: [ann.name, ben.name], founding: { state: 'held', by: ann.name } });
  ann.socket.close();
  await eve.receives({ type: 'founding', founding: { state: 'held', by: ben.name } });
});

const edgeIn = (build: typeof current): Version => [build('server/edge'), 'edgeServer({ hibernateAfterMs: 500 })'];

test.each(directions)(
  'a suspended page resumes from its attachment on the same socket after $change',
  async ({ before, after }) => {
    const workerd = await start(edgeIn(before), edgeIn(after));
    const { host, sockets } = await countingPage();
    onTestFinished(() => host.close());
    const group = await host.create(list, signalingOf(await workerd.address('/g/board')));
    await expect.poll(() => group.status().server?.isHosted).toBe(true);
    await group.propose('milk');
    const suspended = {
      name: 'board',
      url: `ws://127.0.0.1:${workerd.port}`,
      network: expect.any(String) as unknown,
      authorization: { account: null, askedAt: anyNumber },
    };
    await expect.poll(() => workerd.act('attachments', 'board'), { timeout: 20_000 }).toEqual([suspended]);
    const dialled = sockets.length;

    await workerd.act('deploy');
    expect(await group.propose('bread')).toBe(2);
    expect(sockets).toHaveLength(dialled);
  },
);

const hostingIn = (build: typeof current): Version => [
  build('server/edge'),
  'hostingWorker({ hibernateAfterMs: 500 })',
];

test.each(directions)(
  'a page of a hibernating hosting Worker resumes on the same socket after $change',
  async ({ before, after }) => {
    const workerd = await start(hostingIn(before), hostingIn(after));
    const { host, sockets } = await countingPage();
    onTestFinished(() => host.close());
    const group = await host.create(list, signalingOf(await workerd.address('/signaling')));
    await expect.poll(() => group.status().server?.isHosted).toBe(true);
    await group.propose('milk');
    await expect.poll(() => group.status().server, { timeout: 20_000 }).toMatchObject({ isHibernating: true });
    const dialled = sockets.length;

    await workerd.act('deploy');
    expect(await group.propose('bread')).toBe(2);
    expect(sockets).toHaveLength(dialled);
  },
);

test('a hosting Worker closes a socket of a signaling Worker, so that its page reconnects to the others', async () => {
  const workerd = await start(signalingIn(released), [current('server/edge'), 'hostingWorker()']);
  const ann = await enter(workerd);
  await workerd.act('deploy');
  ann.send({ type: 'join', topic });
  await expect.poll(() => ann.socket.readyState).toBe(WebSocket.CLOSED);
  await enter(workerd);
});
