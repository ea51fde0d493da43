/** V10: a browser that signs out of a group without a server leaves no vote behind. */
import { assert, describe, expect, test } from 'vitest';
import type { AutopilotOption } from '../../src/host/opening-options.ts';
import { resignVotes, stopGroups } from '../../src/host/signing-out.ts';
import { storedLoss } from '../../src/host/stored-loss.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { Browsers, type Sayings, sayings } from '../features/access-control/browsers.ts';
import { signalingUrl } from './tabs.ts';

const votersOf = ({ members }: Sayings) => members.list.filter(({ kind }) => kind === 'voter').map(({ id }) => id);

/** Opens an owner, who leads, and editors. */
async function meet(count: number, ofOwner: AutopilotOption, ofEditors = ofOwner) {
  const browsers = new Browsers();
  const pages = [];
  let invite = '';
  for (let i = 0; i < count; i++) {
    const database = Object.assign(new MemoryDatabase(await makeIdentity()), { durability: 'strict' as const });
    browsers.databases[i] = database;
    const host = await browsers.browser(i);
    const autopilot = i === 0 ? ofOwner : ofEditors;
    const group = await browsers.opened(
      i === 0 ? host.create(sayings, signalingUrl, { autopilot }) : host.join(sayings, invite, { autopilot }),
    );
    invite ||= group.invite;
    const target = { group: group.id, rooms: [], serverKey: null };
    const stored = async () => storedLoss(database, (await database.group(group.id)) ?? expect.fail());
    pages.push({ host, group, stored, resign: () => resignVotes(host, target), stop: () => stopGroups(host, target) });
  }
  await browsers.pass(4000);
  return { browsers, pages, invite };
}

describe.each([
  [2, 0, false],
  [2, 0, true],
  [3, 0, { voters: 1 }],
  [2, 1, { minVoters: 3 }],
  [3, 0, { minVoters: 3 }],
  [3, 2, { minVoters: 3 }],
])('V10 of %d browsers, number %d signs out under %o', (count, number, autopilot) => {
  test('and the others write, even if they restart at once', async () => {
    const { browsers, pages, invite } = await meet(count, autopilot);
    const leaver = pages[number];
    assert(leaver);
    await browsers.until(() => leaver.resign().length === 0, 'the handover');
    expect((await leaver.stored())?.vote).toBeUndefined();
    await browsers.outcome(leaver.stop());
    for (const { host } of pages) host.close();
    const others = [];
    for (const i of pages.keys()) {
      if (i !== number)
        others.push(await browsers.opened((await browsers.browser(i)).join(sayings, invite, { autopilot })));
    }
    for (const [i, group] of others.entries()) {
      expect(await browsers.outcome(group.propose('later'))).toBe(i + 1);
      expect(votersOf(group)).not.toContain(leaver.group.memberId);
    }
  });
});

test.each([0, 2])('V10 the others take the vote of browser %d, which does not wait', async (number) => {
  const { browsers, pages } = await meet(3, { minVoters: 3 });
  await browsers.outcome(pages[number]?.stop() ?? expect.fail());
  await browsers.pass(3000);
  expect(votersOf(pages[1]?.group ?? expect.fail())).toHaveLength(2);
});

test.each([true, false])('V10 a leader with `minVoters` takes the vote of a page with autopilot %o', async (own) => {
  const { browsers, pages } = await meet(3, { minVoters: 3 }, own);
  const [owner, , leaver] = pages;
  assert(owner && leaver);
  expect(votersOf(owner.group)).toHaveLength(3);
  await browsers.until(() => leaver.resign().length === 0, 'the handover');
  await browsers.outcome(leaver.stop());
  await browsers.pass(3000);
  expect(votersOf(owner.group)).not.toContain(leaver.group.memberId);
});

test.each([true, { minVoters: 3 }])('V10 under %o, the last browser keeps a needed vote', async (autopilot) => {
  const { browsers, pages, invite } = await meet(2, autopilot);
  const [last, other] = pages;
  assert(last && other);
  other.host.close();
  await browsers.pass(3000);
  last.resign();
  await browsers.pass(3000);
  expect([...last.resign(), await last.stored()]).toMatchObject([{ vote: 'needed' }, { code: 'ONLY_COPY' }]);
  await browsers.pass(11_000);
  const back = await browsers.join(1, invite);
  await browsers.pass(3000);
  expect(votersOf(back)).toHaveLength(2);
});
