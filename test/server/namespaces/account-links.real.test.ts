/** The binding of a server's links to the result of `authorize`, and the end of a user's connections. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import * as node from '../../../src/node/index.ts';
import type { Account, ServerOptions } from '../../../src/server/index.ts';
import { NodeServer } from '../../../src/server/node/node-server.ts';
import { released } from '../../released/released-code.ts';
import { signedNotesBy } from '../../released/server-groups.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { mount, polling } from '../mounted.ts';
import { board, hasRole, type Notes, signIn, stopsWith, withAccounts } from './account-fixture.ts';
import { lenient } from '../../released/lenient.ts';

vi.setConfig({ testTimeout: 60_000 });

const builds = { current: { ...node, defineMachine }, released };
const ofAnn = { name: board.name, user: 'ann' };

/** Starts a server, and a browser in which Ann, an owner, has closed the board. */
async function afterAnn(release: keyof typeof builds) {
  const build = builds[release];
  const { flotilla } = await mount(withAccounts);
  const backend = await flotilla.open({ ...board, machine: lenient(signedNotesBy(defineMachine)) });
  const database = await build.LevelDatabase.open(temporaryFolder());
  onTestFinished(() => database.close());
  const options = { machine: signedNotesBy(build.defineMachine), server: flotilla.address(board.name), database };
  (await build.openRoom({ ...options, name: board.name, token: () => 'owner:ann' })).close();
  await backend.propose('later');
  const open = async (token: string): Promise<Notes> => {
    const group = await build.joinGroup({ ...options, invite: backend.readOnlyInvite, token: () => token });
    onTestFinished(() => group.close());
    return group;
  };
  return { backend, open };
}

/** Starts a server whose `authorize` is a mock, and opens Ann's page. */
async function withAnn(options: ServerOptions = {}) {
  const authorize = vi.fn((_: Request): Account | false | Promise<Account> => ({ user: 'ann', role: 'editor' }));
  const server = await mount({ ...options, authorize });
  const backend = await server.flotilla.open(board);
  return { server, backend, authorize, page: await signIn(server, 'ann') };
}

const isRefused = (page: Notes): Promise<void> =>
  expect.poll(() => page.status().cause, polling).toEqual({ kind: 'server-refused', reason: 'unauthorized' });

test.each([
  ['reader:bob', 'current'],
  ['anonymous', 'current'],
  ['reader:bob', 'released'],
] as const)("G1 G5 %s cannot open another user's stored group in a %s page", async (token, build) => {
  const { open } = await afterAnn(build);
  await expect(open(token)).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  expect(await (await open('owner:ann')).propose('back')).toBe(2);
});

test.each(['current', 'released'] as const)('G2 a demotion precedes the first command of a %s page', async (build) => {
  const { backend, open } = await afterAnn(build);
  const page = await open('reader:ann');
  await expect(page.propose('demoted')).rejects.toMatchObject({ outcome: 'not-done' });
  await backend.barrier();
  expect([page.me?.role, backend.state.length]).toEqual(['reader', 1]);
});

test('G2 a new link on an older connection does not undo a demotion', async () => {
  const { server, backend, authorize, page } = await withAnn();
  authorize.mockReturnValue({ user: 'ann', role: 'reader' });
  (await signIn(server, 'ann')).close();
  await hasRole(page, 'reader');
  if (!(server.flotilla instanceof NodeServer)) throw new Error('not a server in Node');
  await server.flotilla.namespaces.find(board.name)?.core.deps.groups.whileUnloaded(page.id, () => Promise.resolve());
  await backend.propose('reloaded');
  await page.barrier();
  expect(page.me?.role).toBe('reader');
});

test('G2 a demoted page that has the only vote can link, so that the group applies its role', async () => {
  const { server, backend, authorize, page } = await withAnn();
  await backend.members.promote(page.memberId);
  authorize.mockReturnValue({ user: 'ann', role: 'reader' });
  await server.restart();
  await hasRole(page, 'reader');
});

test.each([
  ['on the signaling socket', {}],
  ['with its own socket', { limits: { maxMessageBytes: 16_000 } }],
])('G4 `disconnect` ends a link %s, and does not remove the user', async (_, options) => {
  const { server, backend, authorize, page } = await withAnn(options);
  authorize.mockReturnValue(false);
  await server.flotilla.disconnect({ ...ofAnn, user: 'bob' });
  await page.propose('before');
  await server.flotilla.disconnect(ofAnn);
  const pending = page.propose('after', { timeoutMs: Infinity });
  expect(await backend.propose('unseen')).toBe(2);
  await isRefused(page);
  expect(page.state).toHaveLength(1);
  authorize.mockReturnValue({ user: 'ann', role: 'owner' });
  expect([await pending, page.me?.role]).toEqual([3, 'owner']);
  authorize.mockReturnValue({ user: 'bob', role: 'owner' });
  await server.flotilla.disconnect(ofAnn);
  await stopsWith(page, 'NOT_ALLOWED');
});

test('G4 `disconnect` also ends a connection that is being authorized', async () => {
  const { server, authorize, page } = await withAnn();
  await expect.poll(() => page.status().server?.isHosted, polling).toBe(true);
  authorize.mockImplementation(async ({ method }) => {
    if (method === 'GET') {
      authorize.mockReturnValue(false);
      await server.flotilla.disconnect(ofAnn);
    }
    return { user: 'ann', role: 'editor' };
  });
  await server.flotilla.disconnect(ofAnn);
  await isRefused(page);
  await expect(server.flotilla.disconnect({ ...ofAnn, user: '' })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
});

test('G4 a connection ends at `authorizedUntil`, and an expired result refuses the page', async () => {
  const { server, authorize, page } = await withAnn();
  authorize.mockImplementation(() => ({ user: 'ann', role: 'owner', authorizedUntil: Date.now() + 1500 }));
  await server.flotilla.disconnect(ofAnn);
  await hasRole(page, 'owner');
  authorize.mockReturnValue({ user: 'ann', role: 'owner', authorizedUntil: Date.now() / 1000 + 3600 });
  await isRefused(page);
  expect(JSON.stringify(server.log)).toContain('`authorizedUntil` must be a future time in milliseconds');
});
