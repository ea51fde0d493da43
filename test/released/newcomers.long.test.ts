/**
 * A newcomer to a log of admissions, in a group with a page of 0.5.0 or later.
 *
 * @module-tag full
 */
import { expect, test } from 'vitest';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import { notesBy } from './server-groups.ts';
import { builds, openHost } from './virtual-hosts.ts';

const visitors = 70;

test.each([
  ['b5a8a54a', 'the snapshot', 'today'],
  ['today', 'the log', 'b5a8a54a'],
  ['today', 'the snapshot', '29316d1d'],
  ['fece9267', 'the snapshot', 'today'],
  ['today', 'the snapshot', 'fece9267'],
] as const)('K16 a newcomer of %s gets %s from a leader of %s', { timeout: 120_000 }, async (ours, what, theirs) => {
  const tabs = new Tabs();
  const notes = notesBy(builds[theirs].defineMachine);
  const options = theirs === 'today' || theirs === 'fece9267' ? { snapshots: { forNewcomers: true } } : {};
  const leader = await tabs.opened(openHost(tabs, 0, builds[theirs]).create(notes, signalingUrl, options));
  const visit = async (number: number) => {
    const host = openHost(tabs, number, builds[ours]);
    const group = await tabs.outcome(host.join(notesBy(builds[ours].defineMachine), leader.invite));
    await tabs.outcome(group.propose(`note ${number}`));
    expect(group.state).toEqual(leader.state);
    const { snapshotsInstalled } = group.metrics().counters;
    host.close();
    return snapshotsInstalled;
  };
  for (let number = 1; number < visitors; number++) await visit(number);
  expect(await visit(visitors)).toBe(what === 'the snapshot' ? 1 : 0);
  // The last visitor returns with what it has stored.
  await visit(visitors);
  expect(leader.state).toHaveLength(visitors + 1);
});
