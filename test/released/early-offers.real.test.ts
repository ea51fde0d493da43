/** Current and released hosts in Node connect over WebRTC, whichever greets and whichever offers. */
import { expect, onTestFinished, test } from 'vitest';
import { createSignalingServer } from '../../signaling-server/index.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import * as node from '../../src/node/index.ts';
import { freshDirectory } from '../cli/server-process.ts';
import { released } from './released-code.ts';
import type { Package } from './released-package.ts';
import { notesBy } from './server-groups.ts';

type Build = Pick<Package, 'defineMachine' | 'LevelDatabase' | 'openNodeHost'>;

const today: Build = { ...node, defineMachine };

/** Lets `second` join a group of `first`, and returns whether `first` has the smaller id. */
async function meet(first: Build, second: Build, signalingUrl: string): Promise<{ firstOffers: boolean }> {
  const open = async (build: Build) => {
    const database = await build.LevelDatabase.open(freshDirectory());
    return { database, host: await build.openNodeHost({ database, iceServers: [] }) };
  };
  const ends = [await open(first), await open(second)] as const;
  try {
    const created = await ends[0].host.create(notesBy(first.defineMachine), signalingUrl);
    await expect.poll(async () => (await created.diagnose()).signaling).toBe('connected');
    // An offer that the newcomer ignores would be repeated after a failure, which a link then erases.
    let failures = 0;
    const watch = setInterval(() => {
      void created.diagnose().then(({ peers }) => (failures += peers[0]?.failures ?? 0));
    }, 20);
    onTestFinished(() => clearInterval(watch));
    const joined = await ends[1].host.join(notesBy(second.defineMachine), created.invite);
    expect(await joined.propose('note')).toBe(1);
    clearInterval(watch);
    expect(failures).toBe(0);
    const [ofFirst = expect.fail()] = (await created.diagnose()).peers;
    const [ofSecond = expect.fail()] = (await joined.diagnose()).peers;
    return { firstOffers: ofSecond.host < ofFirst.host };
  } finally {
    for (const { host, database } of ends) {
      host.close();
      await database.close();
    }
  }
}

test('a host of the previous release connects to a current one, as the newcomer and as the greeted host', async () => {
  const server = await createSignalingServer({ port: 0 });
  onTestFinished(() => server.close());
  for (const [first, second] of [
    [today, released],
    [released, today],
  ] as const) {
    // The ids are random, so the hosts meet until both orders have occurred.
    const orders = new Set<boolean>();
    while (orders.size < 2) orders.add((await meet(first, second, server.url)).firstOffers);
  }
}, 180_000);
