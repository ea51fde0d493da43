/** Several processes of one server on PostgreSQL, all within the test's process. */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket as NodeSocket } from 'ws';
import { hasPostgres } from '../../../scripts/shared/postgres.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openRoom } from '../../../src/node/index.ts';
import { backupFolderOf } from '../../../src/server/namespaces/backup-layout.ts';
import { postgres, type ServerOptions } from '../../../src/server/index.ts';
import { NodeServer } from '../../../src/server/node/node-server.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { visitor } from '../../cli/server-process.ts';
import { released } from '../../released/released-code.ts';
import { notesBy } from '../../released/server-groups.ts';
import { certificateOfOne } from '../../signaling-server/certificates.ts';
import { board, hasRole, newBrowser, stopsWith, withAccounts } from '../namespaces/account-fixture.ts';
import { poolFor, usePostgres } from '../stores/postgres/fixture.ts';
import { counter, name } from './application.ts';
import { Deployment, type LocalProcess, metricOf, type Reachable, Relay } from './fixture.ts';
import { lenient } from '../../released/lenient.ts';

const database = usePostgres();
const ofCounter = { name, machine: counter };

const internals = ({ flotilla }: Pick<LocalProcess, 'flotilla'>): NodeServer =>
  flotilla instanceof NodeServer ? flotilla : expect.unreachable();
const owns = (process: Pick<LocalProcess, 'flotilla'>, which = name): boolean =>
  internals(process).namespaces.find(which) !== null;

/** Opens a WebSocket, and returns the type or error code of its first message, or the reason of a failed handshake. */
function greeting({ at }: Reachable, path: string, headers: Record<string, string> = {}): Promise<string> {
  const socket = new NodeSocket(at(`/sync${path}`), { headers });
  onTestFinished(() => socket.terminate());
  return new Promise((resolve) => {
    socket.on('error', ({ message }) => resolve(message));
    socket.on('message', (data: Buffer) => {
      const { type, code = type } = JSON.parse(data.toString()) as { type: string; code?: string };
      resolve(code);
    });
  });
}

/** Sends bytes to a process, and returns the status of its response. */
async function statusFor({ port }: Reachable, request: Uint8Array | string): Promise<string | undefined> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  socket.write(request);
  const [response] = (await once(socket, 'data')) as [Buffer];
  socket.destroy();
  return response.toString().split(' ')[1];
}

describe.skipIf(!hasPostgres)('routing', () => {
  test('H1 H2 the first process authorizes and claims, and the owner limits pages by their own address', async () => {
    const deployment = await Deployment.open(database());
    const asked: string[] = [];
    const options = (process: string): ServerOptions => ({
      authorize: ({ headers }) => asked.push(process) > 0 && !headers.has('refuse'),
      addressOf: ({ headers }) => String(headers['x-address']),
      limits: { maxConnectionsPerAddress: process === 'owner' ? 1 : 9 },
    });
    const owner = await deployment.start(options('owner'));
    const other = await deployment.start(options('other'));
    expect(await greeting(other, '/g/board', { refuse: '1' })).toBe('unauthorized');
    expect(await greeting(other, '/g/board/link/ticket')).toContain('404');
    expect(owns(other)).toBe(false);
    expect(await greeting(owner, '/g/board', { 'x-address': '192.0.2.1' })).toBe('welcome');
    expect(await greeting(other, '/g/board', { 'x-address': '192.0.2.1' })).toBe('address-full');
    expect(await greeting(other, '/g/board', { 'x-address': '192.0.2.2' })).toBe('welcome');
    expect(await greeting(other, '/g/board/link/ticket')).toContain('404');
    expect(asked).toEqual(['other', 'owner', 'other', 'other']);
    expect([owns(owner), owns(other)]).toEqual([true, false]);
  });

  test('G1 G4 the owner binds a forwarded connection, and any process can end it', async () => {
    const deployment = await Deployment.open(database());
    await (await deployment.start(withAccounts)).flotilla.open(board);
    const { flotilla } = await deployment.start(withAccounts);
    let token = 'editor:ann';
    const server = flotilla.address(board.name);
    await using page = await openRoom({ ...board, server, database: await newBrowser(), token: () => token });
    token = 'reader:ann';
    await flotilla.disconnect({ name: board.name, user: 'ann' });
    await hasRole(page, 'reader');
    token = 'anonymous';
    await flotilla.disconnect({ name: board.name, user: 'ann' });
    await stopsWith(page, 'NOT_ALLOWED');
  });

  test('H3 forwarded requests are encrypted, and cannot be replayed, redirected or forged', async () => {
    const deployment = await Deployment.open(database());
    const wire = await Relay.open();
    const owner = await deployment.start({}, `http://127.0.0.1:${wire.port}`);
    const other = await deployment.start();
    wire.target = owner.port;
    (await owner.flotilla.open(ofCounter)).close();
    await using group = await other.flotilla.open(ofCounter);
    await group.propose('forwarded');
    const { privateKey } =
      (await internals(owner).namespaces.find(name)?.core.deps.database.hostKey()) ?? expect.fail();
    expect(Buffer.concat(wire.received).includes(Buffer.from(privateKey))).toBe(false);

    const requests = wire.sent
      .flatMap((chunks) =>
        Buffer.concat(chunks)
          .toString('latin1')
          .split(/(?=POST \/sync\/peer )/),
      )
      .filter((request) => !request.includes('content-length: 0\r'));
    expect(new Set(requests.map((request) => request.split(' ', 1)[0]))).toEqual(new Set(['POST', 'GET']));
    for (const request of requests) {
      for (const to of [owner, other]) expect(await statusFor(to, Buffer.from(request, 'latin1'))).toBe('403');
    }
    // The response comes before the body, also with the head of a `hello`, which may be repeated.
    const [, hello] = /flotilla-peer: (\S+)/.exec(Buffer.concat(wire.sent[0] ?? []).toString()) ?? [];
    for (const head of ['forged', hello]) {
      const headers = `host: x\r\nflotilla-peer: ${head}\r\ncontent-length: 1000000000`;
      expect(await statusFor(owner, `POST /sync/peer HTTP/1.1\r\n${headers}\r\n\r\n`)).toBe('403');
    }
  });

  test('accounts sign in through another process, which reaches the owner over TLS', async () => {
    const deployment = await Deployment.open(database());
    const owner = await deployment.start(withAccounts, undefined, createHttpsServer(certificateOfOne));
    (await owner.flotilla.open(board)).close();
    const other = await deployment.start(withAccounts);
    const server = other.flotilla.address(board.name);
    await using page = await openRoom({ ...board, server, database: await newBrowser(), token: () => 'editor%3Aann' });
    await page.propose('signed');
    await using backend = await other.flotilla.open(board);
    expect(backend.state).toEqual([{ by: 'ann', text: 'signed' }]);
    await backend.users.setRole(page.me?.id ?? expect.fail(), 'reader');
    await expect.poll(() => page.me?.role).toBe('reader');
    expect(owns(other, board.name)).toBe(false);
  });

  test.each(['', name])('released pages use the namespace "%s" through another process', async (which) => {
    const deployment = await Deployment.open(database());
    const owner = await deployment.start();
    const notes = lenient(notesBy(defineMachine));
    const creator = await (await visitor()).create(notes, signalingOf(owner.flotilla.address(which)));
    await expect.poll(() => creator.status().member.role).toBe('follower');
    const other = await deployment.start();
    const open = (url: string): WebSocket => new NodeSocket(url) as unknown as WebSocket;
    const store = await released.LevelDatabase.open(temporaryFolder());
    const links = { openWebSocket: open, connect: released.socketConnect({ open, webRtc: null }), configuration: {} };
    const host = await released.openHostWith(store, links);
    onTestFinished(() => {
      host.close();
      return store.close();
    });
    const old = await host.join(notesBy(released.defineMachine), creator.invite);
    await old.propose('forwarded');
    expect(await metricOf(other, 'forwarded_connections')).toBe(1);
    await owner.flotilla.close();
    await old.propose('after the failover', { timeoutMs: 30_000 });
    await expect.poll(() => creator.state).toEqual(['forwarded', 'after the failover']);
  });

  test("an operator's calls work from any process and across a failover, and errors keep their code", async () => {
    const deployment = await Deployment.open(database());
    const backup = { directory: temporaryFolder() };
    const owner = await deployment.start({ backup });
    const group = await owner.flotilla.open(ofCounter);
    const { id } = group;
    await group.propose('kept');
    const other = await deployment.start({ backup });
    const thrown = (process: LocalProcess): Promise<unknown> =>
      process.flotilla.recover({ id }).catch((it: unknown) => it);
    expect(await thrown(other)).toEqual(await thrown(owner));
    expect(await thrown(other)).toMatchObject({ name: 'RaftError', code: 'NOT_RECOVERABLE', outcome: 'not-done' });
    expect((await other.flotilla.delete({ name })).deleted).toEqual([id]);
    const folder = backupFolderOf(backup.directory, name);
    const file = readdirSync(folder)
      .filter((it) => it.endsWith('.flotilla'))
      .sort()
      .at(-1);
    await owner.flotilla.close();
    await other.flotilla.restore({ path: join(folder, file ?? '') });
    expect(await other.flotilla.groups()).toMatchObject([{ name, id }]);
  });

  test('H4 a call that is not idempotent is not repeated after its response was lost', async () => {
    const deployment = await Deployment.open(database());
    const wire = await Relay.open();
    const owner = await deployment.start({}, `http://127.0.0.1:${wire.port}`);
    const other = await deployment.start();
    wire.target = owner.port;
    (await owner.flotilla.open(ofCounter)).close();
    const { index } = internals(owner).namespaces.find(name)?.core.deps ?? expect.fail();
    const { onTopicReleased } = index;
    index.onTopicReleased = (topic) => {
      wire.setCut(true);
      wire.setCut(false);
      onTopicReleased(topic);
    };
    await expect(other.flotilla.delete({ name })).rejects.toMatchObject({ code: 'CLOSED', outcome: 'unknown' });
    await expect.poll(() => other.flotilla.groups()).toEqual([]);
  });

  test('H7 a process without an HTTP server owns a namespace only while no other process can', async () => {
    const deployment = await Deployment.open(database());
    const worker = await deployment.worker();
    await using group = await worker.flotilla.open(ofCounter);
    await group.propose('alone');
    expect(owns(worker)).toBe(true);
    const web = await deployment.start();
    expect(await greeting(web, '/g/board')).toBe('welcome');
    expect(await group.propose('delegated')).toBe(2);
    (await worker.flotilla.open({ name: 'new', machine: counter })).close();
    expect([owns(worker), owns(worker, 'new'), owns(web, 'new')]).toEqual([false, false, true]);
  });

  test('H7 a process whose HTTP server has stopped listening leaves its namespaces to the others', async () => {
    const deployment = await Deployment.open(database());
    const http = createHttpServer();
    const draining = await deployment.start({}, undefined, http);
    const other = await deployment.start();
    await using group = await draining.flotilla.open(ofCounter);
    http.close();
    expect(await greeting(other, '/g/board')).toBe('welcome');
    expect(await group.propose('during the shutdown')).toBe(1);
    const published = `SELECT address FROM "${deployment.schema}".flotilla_processes WHERE address IS NOT NULL`;
    await expect.poll(() => database().query(published), { timeout: 30_000 }).toHaveLength(1);
  });

  test('H7 closing the HTTP server ends own and forwarded sockets, and releases the namespaces', async () => {
    const deployment = await Deployment.open(database());
    const http = createHttpServer();
    const draining = await deployment.start({}, undefined, http);
    const other = await deployment.start();
    await expect.poll(() => internals(draining).namespaces.store.cluster?.peers()[0]?.address).toBeTruthy();
    const urls = [draining.at('/sync/g/a'), other.at('/sync/g/a'), other.at('/sync/g/b'), draining.at('/sync/g/b')];
    for (const url of urls) await once(new NodeSocket(url), 'message');
    await once(http.close(), 'close');
    expect(owns(draining, 'a')).toBe(false);
    expect(await greeting(other, '/g/a')).toBe('welcome');
  });

  test('processes reach each other at the mount path, which can differ from the public one', async () => {
    const deployment = await Deployment.open(database());
    const options = { url: `ws://127.0.0.1:${deployment.front.port}/api/sync`, mountPath: '/sync' };
    const owner = await deployment.start(options);
    const other = await deployment.start(options);
    (await owner.flotilla.open(ofCounter)).close();
    expect(await greeting(other, '/g/board')).toBe('welcome');
    expect(owns(owner)).toBe(true);
  });

  test('H5 a replaced owner does not infer from memory that a namespace is empty, and changes no file', async () => {
    const deployment = await Deployment.open(database());
    const link = await Relay.open(database().port);
    const pool = poolFor(database().url().replace(`:${database().port}/`, `:${link.port}/`));
    const owner = await deployment.start({ store: postgres(pool, { schema: deployment.schema }) });
    const wire = await Relay.open();
    const other = await deployment.start({}, `http://127.0.0.1:${wire.port}`);
    wire.target = other.port;
    const page = new NodeSocket(owner.at('/sync/g/board'));
    await once(page, 'message');
    const received = [] as string[];
    const isClosed = once(page, 'close');
    page.on('message', (data: Buffer) => received.push(data.toString()));
    const { files } = internals(owner).namespaces.find(name)?.core.deps ?? expect.fail();
    link.setCut(true);
    // The other process would confirm that the lease has expired (H11).
    wire.setCut(true);
    await using created = await other.flotilla.open({ ...ofCounter, timeoutMs: 30_000 });
    const opening = owner.flotilla.open({ ...ofCounter, create: false, timeoutMs: 30_000 });
    page.send(JSON.stringify({ type: 'join', topic: 'a'.repeat(22), founding: 'ask' }));
    page.ping();
    await once(page, 'pong');
    link.setCut(false);
    wire.setCut(false);
    await using opened = await opening;
    expect(opened.id).toBe(created.id);
    await isClosed;
    expect(received.filter((text) => text.includes('"joined"'))).toEqual([]);
    await expect(files.write(join(temporaryFolder(), 'backup'), [])).rejects.toMatchObject({ name: 'RaftError' });
  });

  test('a wrong address is logged with its remedy, and costs the owner no namespace', async () => {
    const deployment = await Deployment.open(database());
    const other = await deployment.start();
    const owner = await deployment.start({}, other.at(''));
    await using group = await owner.flotilla.open(ofCounter);
    expect(await greeting(other, '/g/board')).toBe('draining');
    expect(other.log.join('\n')).toMatch(/cannot be reached at http:\S+: another process .* set its `address`/);
    expect(await group.propose('still the owner')).toBe(1);
    expect(owns(owner)).toBe(true);
  });
});
