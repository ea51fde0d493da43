/** The `token` option against real servers: how it travels, where it does not, and how it is renewed. */
import { inspect } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createSignalingServer } from '../../../signaling-server/index.ts';
import { bearerToken } from '../../../signaling-server/operations/tokens.ts';
import { decodeInvite, signalingOf } from '../../../src/identity/invite.ts';
import { createGroup, joinGroup, openRoom } from '../../../src/node/index.ts';
import type { ServerOptions } from '../../../src/server/index.ts';
import { askToken } from '../../../src/transport/signaling/access-token.ts';
import { list, type List } from '../../host/tabs.ts';
import { until, visitor } from '../../cli/server-process.ts';
import { mount, polling } from '../mounted.ts';

const common = { machine: list, storage: 'memory' } as const;
const kept = (group: List): Promise<unknown> => until(group, ({ server }) => server?.isHosted === true);
const answered = (group: List): Promise<unknown> =>
  until(group, ({ server }) => server?.isHosted === true || Boolean(server?.problem));

/** Mounts a server that records the token of each request, and accepts those for which `accepts` holds. */
async function recording(accepts: (token: string | null) => boolean, options: ServerOptions = {}) {
  const seen: { readonly method: string; readonly token: string | null; readonly isInUrl: boolean }[] = [];
  const server = await mount({
    ...options,
    authorize({ url, method, headers }, _name, incoming) {
      const token = bearerToken({ url, headers: Object.fromEntries(headers) });
      seen.push({ method, token, isInUrl: incoming?.url?.includes('access_token') !== false });
      return accepts(token);
    },
  });
  return { ...server, seen, address: server.flotilla.address() };
}

function silenceWarnings() {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  return warn;
}

const tokens = ['eyJh.eyJz-_.c2ln', 'a+b/c==', '(a,b)%41', ' pass wörd & #100% 🔑\n'];

test.each(tokens)('the token %j arrives intact, and is not in a URL, stored or reported', async (text) => {
  const { address, seen } = await recording((token) => token === text);
  const host = await visitor();
  const group = await host.create(list, signalingOf(address), { token: () => Promise.resolve(text) });
  await kept(group);
  expect(seen.slice(0, 2)).toEqual([
    { method: 'GET', token: text, isInUrl: false },
    { method: 'POST', token: text, isInUrl: false },
  ]);
  const outputs = [await host.groups(), decodeInvite(group.invite), group.status(), await group.diagnose()];
  const output = inspect(outputs, { depth: null });
  for (const secret of [text, 'access_token']) expect(output).not.toContain(secret);
});

test('`authorize` reads a token that fits no header from the query of its own copy of the request', async () => {
  const text = 'pass wörd +';
  const { flotilla } = await mount({
    authorize: ({ url, headers }) =>
      !headers.has('authorization') && new URL(url).searchParams.get('access_token') === text,
  });
  await using group = await createGroup({ ...common, server: flotilla.address(), token: () => text });
  expect(group.status().server?.isHosted).toBe(true);
});

test('the log masks an escaped token that `authorize` quotes', async () => {
  const problems: unknown[] = [];
  const { flotilla } = await mount({
    log: ({ problem }) => problems.push(problem),
    authorize({ headers }) {
      throw new Error(`cannot read ${headers.get('sec-websocket-protocol')}`);
    },
  });
  await (await visitor()).create(list, signalingOf(flotilla.address()), { token: () => '(top/top)' });
  await expect.poll(() => problems.join(), polling).toContain('cannot read');
  expect(problems.join()).not.toContain('top');
});

test.each(tokens)('a signaling server gets the token %j', async (text) => {
  const server = await createSignalingServer({
    ...{ host: '127.0.0.1', port: 0 },
    authorize: (request) => bearerToken(request) === text && request.url === '/',
  });
  onTestFinished(() => server.close());
  await using group = await createGroup({ ...common, signaling: server.url, token: () => text });
  await expect.poll(() => group.status().signaling, polling).toBe('connected');
});

test('a room is created and found with a token', async () => {
  const { address } = await recording((token) => token === 'sesame');
  const options = { ...common, name: 'choir', server: address, token: () => 'sesame' };
  await using first = await openRoom(options);
  await kept(first);
  await using second = await openRoom(options);
  expect(second.id).toBe(first.id);
});

test("an invite does not let its holder use up the application's groups", async () => {
  const { address } = await recording((token) => token === 'application', { maxGroups: 2 });
  const options = { ...common, server: address, token: () => 'application' };
  await using first = await createGroup(options);
  const stolen = await (await visitor()).create(list, decodeInvite(first.readOnlyInvite).signaling);
  await expect.poll(() => stolen.status().signalingProblem, polling).toContain('not authorized');
  await using next = await createGroup(options);
  expect(next.status().server?.isHosted).toBe(true);
});

test('a server that only an invite names never gets the token', async () => {
  silenceWarnings();
  const own = await recording(() => true);
  const strangers = await recording(() => true);
  await using bait = await createGroup({ ...common, server: strangers.address });
  const options = { ...common, invite: bait.invite, token: vi.fn(() => 'sesame') };
  await expect(joinGroup(options)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  await using joined = await joinGroup({ ...options, server: own.address });
  await kept(joined);
  expect(options.token).not.toHaveBeenCalled();
});

test('a token that is passed instead of a function is not shown in the error', async () => {
  const options = { ...common, signaling: 'ws://127.0.0.1:1', token: 'sesame' as never };
  await expect(createGroup(options)).rejects.toThrow('token must be a function, not "..."');
});

test('groups of one host use their own servers and tokens', async () => {
  const one = await recording((token) => token !== 'old');
  const two = await recording(() => true);
  const host = await visitor();
  const create = (address: string, text: string) => host.create(list, signalingOf(address), { token: () => text });
  const outdated = await create(one.address, 'old');
  await Promise.all([kept(await create(one.address, 'one')), kept(await create(two.address, 'two'))]);
  await answered(outdated);
  expect(outdated.status().server?.problem).toContain('access token');
  expect(new Set(one.seen.map(({ token }) => token))).toEqual(new Set(['old', 'one']));
  expect(new Set(two.seen.map(({ token }) => token))).toEqual(new Set(['two']));
});

test('opening an open group again replaces its token function, and a call without one leaves it', async () => {
  const { address } = await recording((token) => token === 'new');
  const host = await visitor();
  const group = await host.create(list, signalingOf(address), { token: () => 'old' });
  await expect.poll(() => group.status().signalingProblem, polling).toContain('not authorized');
  await host.join(list, group.invite, { server: address, token: () => 'new' });
  await host.join(list, group.invite);
  await kept(group);
});

test('a failing token function is the cause in the status, and is retried', async () => {
  const warn = silenceWarnings();
  const { address, seen } = await recording(() => true);
  const results = [() => Promise.reject(new Error('secret')), () => ({ token: 'secret' }) as never];
  const token = () => (results.shift() ?? (() => 'sesame'))();
  await using first = await createGroup({ ...common, server: address });
  seen.length = 0;
  const group = await (await visitor()).join(list, first.invite, { server: address, token });
  await until(group, ({ cause }) => cause?.kind === 'server-refused' && cause.reason === 'token-failed');
  await kept(group);
  expect(seen.filter((request) => request.token !== 'sesame')).toEqual([]);
  expect(warn.mock.calls).toEqual([[expect.not.stringContaining('secret')]]);
});

test('a token function that hangs times out', async () => {
  silenceWarnings();
  const hanging = (): Promise<string> => new Promise(() => undefined);
  const expireNow = (_: number, expire: () => void): (() => void) => (queueMicrotask(expire), () => undefined);
  await expect(askToken(hanging, expireNow)).rejects.toThrow('did not return within');
});
