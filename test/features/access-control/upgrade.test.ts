/**
 * P15: an upgrade enables access control in an existing group. Its members stay, and its old invites remain valid until
 * an owner revokes them.
 */
import { expect, test, vi } from 'vitest';
import { randomBytes } from '../../../src/identity/crypto.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { forceNewGeneration } from '../../../src/features/recovery/new-generation.ts';
import { Browsers, stopReasonOf, isRunning, type AuthoredText, type Sayings } from './browsers.ts';
import { signalingUrl } from '../../host/tabs.ts';

const before = defineMachine({
  name: 'sayings',
  initial: [] as readonly AuthoredText[],
  apply: (state, text: string, { proposer }) => ({
    state: [...state, { by: proposer, text }],
    result: state.length + 1,
  }),
});

const after = defineMachine({
  name: 'sayings',
  version: 2,
  initial: [] as readonly AuthoredText[],
  may: 'editor',
  apply: (state, text: string, { author }) => ({
    state: [...state, { by: author.id, text }],
    result: state.length + 1,
  }),
  migrateCommand: (command) => command,
  revertCommand: (command) => command,
  previous: before,
});

test('P15 enabling access control makes the other writers editors, and old invites work until an owner revokes them', async () => {
  const browsers = new Browsers();
  const hosts = [await browsers.browser(0), await browsers.browser(1)] as const;
  const created = await browsers.opened(hosts[0].create(before, signalingUrl));
  const { invite, readOnlyInvite } = created;
  const joined = await browsers.opened(hosts[1].join(before, invite));
  await browsers.until(() => isRunning(joined), 'both to be in');
  await browsers.outcome(joined.propose('before'));
  const away = await browsers.opened((await browsers.browser(5)).join(before, invite));
  await browsers.until(() => isRunning(away), 'a third one to be in');
  away.close();
  for (const host of hosts) host.close();

  const join = async (number: number, link: string): Promise<Sayings> =>
    browsers.opened((await browsers.browser(number)).join(after, decodeInvite(link)));
  const first = await join(0, invite);
  const second = await join(1, invite);
  await browsers.until(() => first.status().quorum.reached && second.status().quorum.reached, 'a leader');
  expect(await browsers.outcome(second.propose('as before'))).toBe(2);
  await expect(browsers.outcome(first.invites.create())).rejects.toMatchObject({ code: 'VERSION_NOT_IN_FORCE' });
  await browsers.outcome(first.upgrade({ timeoutMs: 60_000 }));
  expect(await browsers.outcome(second.propose('signed'))).toBe(3);
  expect(first.state.at(-1)).toEqual({ by: browsers.host(1), text: 'signed' });
  expect(first.users.list.map(({ role }) => role)).toEqual(['owner', 'editor', 'editor']);
  const old = await browsers.opened((await browsers.browser(5)).join(before, invite));
  await browsers.until(() => old.status().member.halted !== null, 'the old code to know');
  expect(old.status().member.halted).toMatchObject({ code: 'UPGRADE_REQUIRED' });

  const late = await join(2, invite);
  const reader = await join(3, readOnlyInvite);
  await browsers.until(() => isRunning(late) && isRunning(reader), 'the newcomers to be in');
  expect([late.me?.role, reader.me?.role]).toEqual(['editor', 'reader']);
  for (const { id } of first.invites.list) await browsers.outcome(first.invites.revoke(id));
  const tooLate = await join(4, invite);
  await browsers.until(() => stopReasonOf(tooLate) !== null, 'the refusal');
  expect(stopReasonOf(tooLate)).toMatchObject({ code: 'INVITE_ENDED' });
});

test('P15 a member that a recovery has left out before the upgrade returns by its old link', async () => {
  const browsers = new Browsers();
  const first = await browsers.browser(0);
  const second = await browsers.browser(1);
  const created = await browsers.opened(first.create(before, signalingUrl));
  const { id, invite } = created;
  const joined = await browsers.opened(second.join(before, invite));
  await browsers.outcome(joined.propose('before'));
  await browsers.until(() => created.state.length === 1, 'both to have the command');
  first.close();
  second.close();
  const database = browsers.databases[0] ?? expect.fail();
  await browsers.outcome(forceNewGeneration(database, (await database.group(id)) ?? expect.fail(), randomBytes));

  const join = async (number: number): Promise<Sayings> =>
    browsers.opened((await browsers.browser(number)).join(after, decodeInvite(invite)));
  await browsers.outcome((await join(0)).upgrade({ timeoutMs: 60_000 }));
  const outdated = await join(1);
  await browsers.until(() => stopReasonOf(outdated) !== null, 'the old member to stop');
  expect(stopReasonOf(outdated)).toMatchObject({ code: 'RECOVERED' });
  const back = await join(1);
  await browsers.until(() => isRunning(back), 'the browser to rejoin');
  expect(await browsers.outcome(back.propose('after'))).toBe(2);
});

test.each([
  ['invite', 'editor'],
  ['readOnlyInvite', 'reader'],
] as const)(
  'P15 a browser that joins by the %s while access control is being enabled becomes its %s',
  async (link, role) => {
    const browsers = new Browsers();
    const created = await browsers.opened((await browsers.browser(0)).create(before, signalingUrl));
    await browsers.outcome(created.propose('before'));
    const links = { invite: created.invite, readOnlyInvite: created.readOnlyInvite };
    created.close();
    const owner = await browsers.opened((await browsers.browser(0)).join(after, links.invite));
    await browsers.outcome(owner.propose('still before'));
    // The newcomer connects before the upgrade, and its request to join arrives after it.
    browsers.delayMs = 300;
    const receive = vi.spyOn(browsers.replicaOf(0).connections.joining, 'received').mockImplementation(() => undefined);
    const joining = (await browsers.browser(1)).join(after, links[link]);
    await browsers.until(() => [...browsers.replicaOf(0).connections.links].length === 1, 'the link to open', 1);
    await browsers.outcome(owner.upgrade(), 0);
    await browsers.until(() => owner.me !== null, 'access control to begin', 0);
    expect(owner.users.list).toHaveLength(1);
    const held = [...receive.mock.calls];
    receive.mockRestore();
    for (const call of held) browsers.replicaOf(0).connections.joining.received(...call);
    browsers.delayMs = 1;
    const late = await browsers.outcome(joining);
    await browsers.until(() => late.me !== null && isRunning(late), 'the newcomer to be admitted');
    expect(late.me?.role).toBe(role);
    expect(owner.users.list).toHaveLength(2);
    const written = await browsers.outcome(late.propose('after')).catch(() => null);
    expect(written).toBe(role === 'editor' ? 3 : null);
  },
);
