/**
 * A newcomer to a log of admissions, in a group with a page of the previous release.
 *
 * @module-tag full
 */
import { expect, test } from 'vitest';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import { notesBy } from './server-groups.ts';
import { builds, mixedPairs, openHost } from './virtual-hosts.ts';
import { lenient } from './lenient.ts';

const visitors = 70;

test.each(mixedPairs)(
  'K16 a newcomer of %s gets the snapshot from a leader of %s',
  { timeout: 120_000 },
  async (ours, theirs) => {
    const tabs = new Tabs();
    const notes = lenient(notesBy(builds[theirs].defineMachine));
    const options = { snapshots: { newcomersSkipLog: true } };
    const leader = await tabs.opened(openHost(tabs, 0, builds[theirs]).create(notes, signalingUrl, options));
    const visit = async (number: number) => {
      const host = openHost(tabs, number, builds[ours]);
      const group = await tabs.outcome(host.join(lenient(notesBy(builds[ours].defineMachine)), leader.invite));
      await tabs.outcome(group.propose(`note ${number}`));
      expect(group.state).toEqual(leader.state);
      const { snapshotsInstalled } = group.metrics().counters;
      host.close();
      return snapshotsInstalled;
    };
    for (let number = 1; number < visitors; number++) await visit(number);
    expect(await visit(visitors)).toBe(1);
    // The last visitor returns with what it has stored.
    await visit(visitors);
    expect(leader.state).toHaveLength(visitors + 1);
  },
);
