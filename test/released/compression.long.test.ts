/** The `compression` option in a group with a page of the previous release. */
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import { instantGzip } from '../server-simulation/world/instant-gzip.ts';
import { notesBy } from './server-groups.ts';
import { builds, mixedPairs, openHost } from './virtual-hosts.ts';
import { lenient } from './lenient.ts';

const text = 'x'.repeat(50_000);

beforeEach(() => {
  // `isCompressing` does not know the streams of the release, so virtual time would not wait for them.
  for (const [name, stream] of Object.entries(instantGzip)) vi.stubGlobal(name, stream);
  onTestFinished(() => void vi.unstubAllGlobals());
});

test.each([...mixedPairs, ['today', 'today'] as const])(
  'a leader of %s and a follower of %s exchange compressed snapshots and batches',
  async (first, second) => {
    // A follower of the release asks to join before it offers compression, so an immediate snapshot is uncompressed.
    const snapshots = { trailingEntries: 0, ...(second !== 'today' && { newcomersSkipLog: false }) };
    const options = { compression: true, autopilot: false, snapshots };
    const tabs = new Tabs();
    const ofLeader = builds[first];
    const ofFollower = builds[second];
    const creating = openHost(tabs, 0, ofLeader).create(
      lenient(notesBy(ofLeader.defineMachine)),
      signalingUrl,
      options,
    );
    const leader = await tabs.opened(creating);
    await tabs.outcome(leader.propose(text));
    await tabs.outcome(leader.snapshot());
    const joining = openHost(tabs, 1, ofFollower).join(
      lenient(notesBy(ofFollower.defineMachine)),
      leader.invite,
      options,
    );
    const follower = await tabs.opened(joining);
    await tabs.outcome(follower.barrier(), 1);
    for (const group of [leader, follower]) await tabs.outcome(group.propose(text));
    for (const group of [leader, follower]) {
      expect(group.state).toEqual([text, text, text]);
      const { bulk, control } = group.metrics().traffic.received;
      expect(bulk.bytes + control.bytes).toBeLessThan(text.length / 2);
    }
  },
);
