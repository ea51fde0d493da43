/** The `compression` option in a group with a page of 0.4.0, which decompresses only snapshot chunks, or later. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type * as Features from '../../src/features/index.ts';
import type { Host } from '../../src/host/host.ts';
import type { defineMachine } from '../../src/machine/reducer.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { instantGzip } from '../server-simulation/world/instant-gzip.ts';
import { hostId, keys, list, signalingUrl, Tabs } from '../host/tabs.ts';
import { unpackModules } from './released-package.ts';
import { notesBy } from './server-groups.ts';
import { builds, openHost, pairsSince } from './virtual-hosts.ts';

const source = unpackModules('e52f9690');
const load = (path: string): Promise<unknown> => import(pathToFileURL(join(source, path)).href);
const released = {
  ...((await load('../chunks/base-BKh8SUDf.js')) as { Host: typeof Host }),
  ...((await load('../chunks/features-CX9LyRH0.js')) as typeof Features),
  ...((await load('index.js')) as { defineMachine: typeof defineMachine }),
};
const releasedList = released.defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
});

const options = { compression: true, autopilot: false, snapshots: { trailingEntries: 0 } };
const text = 'x'.repeat(50_000);

beforeEach(() => {
  // `isCompressing` does not know the streams of the release, so virtual time would not wait for them.
  for (const [name, stream] of Object.entries(instantGzip)) vi.stubGlobal(name, stream);
  onTestFinished(() => void vi.unstubAllGlobals());
});

function openReleased(tabs: Tabs): Host {
  return new released.Host({
    database: new MemoryDatabase({ host: hostId(1), keys }),
    clock: tabs.clock,
    features: released.features,
    connector: tabs.network.connector(hostId(1), 7),
    fillRandom: (bytes) => bytes.set(crypto.getRandomValues(new Uint8Array(bytes.length))),
    idle: () => undefined,
    release: () => undefined,
  });
}

test('a follower of e52f9690 receives compressed snapshots and plain appends', async () => {
  const tabs = new Tabs();
  const host = openReleased(tabs);
  const leader = await tabs.opened(tabs.open(0).create(list, signalingUrl, options));
  await tabs.outcome(leader.propose(text));
  await tabs.outcome(leader.snapshot());
  const old = await tabs.outcome(host.join(releasedList, leader.invite, options), 1);
  await tabs.outcome(old.barrier(), 1);
  expect(old.metrics().traffic.received.bulk.bytes).toBeLessThan(text.length / 2);
  await tabs.outcome(leader.propose(text));
  await tabs.outcome(old.barrier());
  expect(old.state).toEqual([text, text]);
  expect(old.metrics().traffic.received.bulk.bytes).toBeGreaterThan(text.length);
});

test('a leader of e52f9690 receives plain proposals', async () => {
  const tabs = new Tabs();
  const old = await tabs.opened(openReleased(tabs).create(releasedList, signalingUrl, options));
  const follower = await tabs.outcome(tabs.open(0).join(list, old.invite, options));
  expect(await tabs.outcome(follower.propose(text))).toBe(1);
  expect(old.metrics().traffic.received.bulk.bytes).toBeGreaterThan(text.length);
});

test.each(pairsSince('b5a8a54a'))(
  'a leader of %s and a follower of %s exchange compressed batches',
  async (first, second) => {
    const tabs = new Tabs();
    const ofLeader = builds[first];
    const ofFollower = builds[second];
    const creating = openHost(tabs, 0, ofLeader).create(notesBy(ofLeader.defineMachine), signalingUrl, options);
    const leader = await tabs.opened(creating);
    const joining = openHost(tabs, 1, ofFollower).join(notesBy(ofFollower.defineMachine), leader.invite, options);
    const follower = await tabs.opened(joining);
    await tabs.outcome(follower.barrier(), 1);
    for (const group of [leader, follower]) await tabs.outcome(group.propose(text));
    for (const group of [leader, follower]) {
      expect(group.state).toEqual([text, text]);
      const { bulk, control } = group.metrics().traffic.received;
      expect(bulk.bytes + control.bytes).toBeLessThan(text.length / 2);
    }
  },
);
