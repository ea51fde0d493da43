/** Access-control behaviour that depends on elapsed time, not on a change of users or invites. */
import { expect, test } from 'vitest';
import { Browsers, sayings } from '../../host/people.ts';

test('lastSeen follows a constantly active user, and the list is unchanged while nobody is active', async () => {
  const browsers = new Browsers();
  const [owner = expect.fail()] = await browsers.people(1);
  for (let i = 0; i < 10; i++) {
    browsers.clock.pass(20_000);
    await browsers.outcome(owner.propose('hello'));
    expect(browsers.clock.wallTime() - (owner.people.list[0]?.lastSeen ?? 0)).toBeLessThan(61_000);
  }
  browsers.clock.pass(60_000);
  const { list } = owner.people;
  expect(list[0]?.lastSeen).toBe(owner.changedAt);
  browsers.clock.pass(120_000);
  expect(owner.people.list).toBe(list);
});

test('an idle group replaces a secret that all members have lost', async () => {
  const browsers = new Browsers();
  const groups = await browsers.people(3);
  const { id, invite } = groups[0] ?? expect.fail();
  const lost = browsers.topicOf(0);
  for (const group of groups) group.close();
  for (const database of browsers.databases) {
    const keys = (await database.group(id))?.keys ?? expect.fail();
    await database.updateGroup(id, { keys: { ...keys, secrets: [] } });
  }
  for (const i of groups.keys()) await browsers.opened((await browsers.browser(i)).join(sayings, invite));
  expect(browsers.topicOf(0)).toBeNull();
  const end = browsers.clock.now() + 15_000;
  await browsers.until(() => browsers.sharePrivateTopic(0, 1, 2) || browsers.clock.now() > end, 'the timeout', 50);
  expect(browsers.sharePrivateTopic(0, 1, 2)).toBe(true);
  expect(browsers.topicOf(0)).not.toBe(lost);
});
