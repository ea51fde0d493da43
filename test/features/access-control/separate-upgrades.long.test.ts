/** P14, P15: both sides of a forced recovery enable access control before they meet, so neither admits the other. */
import { expect, test } from 'vitest';
import { trackSync } from '../../../src/sync/track-sync.ts';
import type { RaftError } from '../../../src/errors.ts';
import { forceNewGeneration } from '../../../src/features/recovery/new-generation.ts';
import { randomBytes } from '../../../src/identity/crypto.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { Browsers, isRunning, type AuthoredText, type Sayings, stopReasonOf } from './browsers.ts';
import { signalingUrl } from '../../host/tabs.ts';

const rules = {
  name: 'sayings',
  initial: [] as readonly AuthoredText[],
  apply: (state: readonly AuthoredText[], text: string) => ({
    state: [...state, { by: '', text }],
    result: state.length + 1,
  }),
};
const before = defineMachine(rules);
const after = defineMachine({ ...rules, version: 2, may: 'editor', previous: before });
const fixed = { autopilot: false };
const oldVoter = 0;
const recoverer = 1;
const guest = 2;

/** Returns a group with two generations, each with its own access control. All tabs are closed. */
async function split() {
  const browsers = new Browsers();
  const first = await browsers.browser(oldVoter);
  const second = await browsers.browser(recoverer);
  const created = await browsers.opened(first.create(before, signalingUrl, fixed));
  const { id, invite } = created;
  const joined = await browsers.opened(second.join(before, invite, fixed));
  await browsers.outcome(joined.propose('before'));
  first.close();
  second.close();
  const database = browsers.databases[recoverer] ?? expect.fail();
  await browsers.outcome(forceNewGeneration(database, (await database.group(id)) ?? expect.fail(), randomBytes));
  // Up to 1.0.0-rc.3, every writer could add roles.
  await database.updateGroup(id, { isCreator: true });

  const conflicts = new Map<number, RaftError>();
  const join = async (number: number, link = invite): Promise<Sayings> => {
    const group = await browsers.opened((await browsers.browser(number)).join(after, decodeInvite(link), fixed));
    group.on('conflict', (error) => conflicts.set(number, error));
    return group;
  };
  for (const number of [recoverer, oldVoter]) {
    const group = await join(number);
    await browsers.outcome(group.upgrade({ timeoutMs: 60_000 }));
    await browsers.until(() => browsers.sharePrivateTopic(number), 'access control to begin');
    await browsers.outcome(group.propose(`only in ${number}`));
    group.close();
  }
  const forget = async (number: number): Promise<void> => browsers.outcome((await browsers.browser(number)).forget(id));
  return { browsers, join, forget, conflicts };
}

const textsOf = ({ state }: Sayings): readonly string[] => state.map(({ text }) => text);

test.each([false, true])(
  'P14 the old voter reports the recovery, keeps its data, and rejoins only by a valid invite (old link revoked: %s)',
  async (isRevoked) => {
    const { browsers, join, forget, conflicts } = await split();
    const recovered = await join(recoverer);
    await browsers.outcome(recovered.propose('alone'));
    if (isRevoked) for (const { id } of recovered.invites.list) await browsers.outcome(recovered.invites.revoke(id));
    const outdated = await join(oldVoter);
    await browsers.until(() => conflicts.has(oldVoter), 'the report');
    expect(conflicts.get(oldVoter)).toMatchObject({ code: 'RECOVERED_TWICE' });
    expect(conflicts.get(oldVoter)?.message).toMatch(/force-recovered elsewhere.*forgetGroup/);
    expect(textsOf(outdated)).toEqual(['before', 'only in 0']);
    expect(recovered.users.list).toHaveLength(1);

    outdated.close();
    await forget(oldVoter);
    let back = await join(oldVoter);
    if (isRevoked) {
      await browsers.until(() => stopReasonOf(back) !== null, 'the refusal');
      expect(stopReasonOf(back)).toMatchObject({ code: 'INVITE_ENDED' });
      const link = await browsers.outcome(recovered.invites.create({ role: 'editor' }));
      back = await join(oldVoter, link);
    }
    await browsers.until(() => isRunning(back), 'the browser to rejoin');
    await browsers.outcome(back.propose('after'));
    expect(textsOf(back)).toEqual(['before', 'only in 1', 'alone', 'after']);
    expect(back.me?.role).toBe('editor');
    expect([stopReasonOf(recovered), conflicts.get(recoverer)]).toEqual([null, undefined]);
  },
);

test('P14 an old voter that knows of the recovery does not refuse an invite of the recovered group', async () => {
  const { browsers, join, conflicts } = await split();
  const recovered = await join(recoverer);
  await browsers.outcome(recovered.propose('alone'));
  const link = await browsers.outcome(recovered.invites.create({ role: 'editor' }));
  const outdated = await join(oldVoter);
  await browsers.until(() => conflicts.has(oldVoter), 'the report');
  recovered.close();
  const newcomer = await join(guest, link);
  for (let count = 0; count < 20; count++) await browsers.outcome(outdated.propose('still alone'));
  await join(recoverer);
  await browsers.until(() => isRunning(newcomer) || stopReasonOf(newcomer) !== null, 'the decision');
  expect(stopReasonOf(newcomer)).toBeNull();
  expect(textsOf(newcomer)).not.toContain('still alone');
});

test('the sync status of the old voter offers to dismiss its problem', async () => {
  const { browsers, join } = await split();
  await join(recoverer);
  const sync = trackSync(await join(oldVoter), { people: false });
  await browsers.until(() => sync.getSnapshot().notices[0]?.text.includes('separate version') === true, 'the problem');
  expect(sync.getSnapshot()).toMatchObject({ state: 'problem', notices: [{ actions: [{ label: 'Dismiss' }] }] });
  await sync.getSnapshot().notices[0]?.actions[0]?.run();
  expect(sync.getSnapshot().notices[0]?.text).not.toContain('separate version');
});

test('P14 the old voter has a problem, also while the other side is offline, until it is dismissed', async () => {
  const { browsers, join } = await split();
  const recovered = await join(recoverer);
  const outdated = await join(oldVoter);
  const hasProblem = (): boolean => outdated.status().problem?.includes('separate version') === true;
  await browsers.until(hasProblem, 'the problem');
  await browsers.pass(20_000);
  expect([hasProblem(), outdated.split]).toEqual([true, null]);
  expect(outdated.status()).not.toHaveProperty('splitProblem');
  recovered.close();
  await browsers.pass(20_000);
  expect(hasProblem()).toBe(true);
  const returned = await join(recoverer);
  outdated.dismissSplit();
  expect(outdated.status().problem).toBeUndefined();
  returned.close();
  await join(recoverer);
  await browsers.pass(10_000);
  expect(outdated.status().problem).toBeUndefined();
});

test("P14 a removed user's recovery is no problem for the others", async () => {
  const { browsers, join } = await split();
  const recovered = await join(recoverer);
  const outdated = await join(oldVoter);
  await browsers.until(() => outdated.status().problem?.includes('separate version') === true, 'the problem');
  await browsers.outcome(outdated.users.remove(browsers.user(recoverer)));
  expect(outdated.status().problem).toBeUndefined();
  recovered.close();
  await join(recoverer);
  await browsers.pass(10_000);
  expect(outdated.status().problem).toBeUndefined();
});
