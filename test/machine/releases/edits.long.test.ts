/**
 * A reducer is edited under the same version, deployed, and rolled back. With fingerprints, no acknowledged command is
 * lost, whoever runs the edit. The full tier also runs each story without them, to show that it then loses some.
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { RaftError } from '../../../src/errors.ts';
import { openCluster, type VirtualCluster, type VirtualMember } from '../../../toolkit/testing/index.ts';
import { collectWarnings } from '../../warnings.ts';
import { type ListMachine, plain } from './lists.ts';

type Cluster = VirtualCluster<string[], string, string>;
type Page = VirtualMember<string[], string, string>;

/** A list that rejects items above a length. The edits change that limit. */
const limitedTo = (limit: number, hasFingerprint: boolean): ListMachine =>
  plain('0', {
    initial: [],
    apply(items, item) {
      if (item.length > limit) throw new Error('too long');
      return { state: [...items, item], result: '' };
    },
    ...(hasFingerprint && { version: 1001, fingerprint: String(limit).repeat(5) }),
  });

function unlessHalted(error: unknown): null {
  if (error instanceof RaftError && ['UPGRADE_REQUIRED', 'DIVERGED', 'TIMEOUT'].includes(error.code)) return null;
  throw error;
}

class Story {
  readonly cluster: Cluster;
  readonly tight: ListMachine;
  readonly loose: ListMachine;
  readonly acknowledged: string[] = [];
  #written = 0;

  constructor(cluster: Cluster, hasFingerprint: boolean) {
    this.cluster = cluster;
    this.tight = limitedTo(10, hasFingerprint);
    this.loose = limitedTo(30, hasFingerprint);
  }

  page(number: number): Page {
    return this.cluster.members[number] ?? expect.fail();
  }

  /** Writes items of a length, and waits a while. Returns false once the page cannot write. */
  async write(page: Page, length: number, count: number): Promise<boolean> {
    for (let i = 0; i < count; i++) {
      const item = String(this.#written++).padEnd(length, '.');
      if (!page.isOpen || (await page.propose(item, { timeoutMs: 20_000 }).catch(unlessHalted)) === null) return false;
      this.acknowledged.push(item);
    }
    await this.cluster.advance(10_000);
    return true;
  }

  async close(page: Page): Promise<void> {
    await page.close();
    await this.cluster.advance(40_000);
  }

  async load(page: Page, machine?: ListMachine): Promise<void> {
    await page.reload({ machine }).catch(unlessHalted);
    await this.cluster.advance(30_000);
  }

  async newcomer(machine: ListMachine): Promise<Page> {
    await this.cluster.join({ machine }).catch(unlessHalted);
    return this.page(this.cluster.members.length - 1);
  }
}

interface Row {
  readonly who: string;
  readonly setup: { readonly members: number; readonly tabs?: number; readonly server?: boolean };
  readonly play: (story: Story, first: Page) => Promise<void>;
}

const rows: readonly Row[] = [
  {
    who: 'a leader, which an old tab meets',
    setup: { members: 2 },
    async play(story, first) {
      await story.write(first, 15, 12);
      await story.close(story.page(1));
      await story.load(first, story.tight);
      await story.load(story.page(1));
    },
  },
  {
    who: 'a secondary tab that takes over',
    setup: { members: 1, tabs: 2 },
    async play(story, first) {
      await story.write(first, 15, 12);
      const second = await story.newcomer(story.tight);
      await story.close(first);
      await story.write(second, 5, 70);
    },
  },
  {
    who: 'a secondary tab that writes',
    setup: { members: 1, tabs: 2 },
    async play(story, first) {
      await story.write(first, 15, 12);
      await story.write(await story.newcomer(story.loose), 25, 3);
    },
  },
  {
    who: 'a newcomer that writes once to a server',
    setup: { members: 1, server: true },
    async play(story, first) {
      await story.write(first, 15, 12);
      await story.close(first);
      await story.write(await story.newcomer(story.tight), 5, 1);
      await story.load(first);
    },
  },
  {
    who: 'a newcomer that writes until the server compacts',
    setup: { members: 1, server: true },
    async play(story, first) {
      await story.write(first, 15, 12);
      await story.close(first);
      const newcomer = await story.newcomer(story.tight);
      const rounds = (await story.write(newcomer, 5, 1)) ? 24 : 0;
      for (let round = 0; round < rounds; round++) {
        const rejected = Array.from({ length: 10 }, () => newcomer.group.propose('x'.repeat(30_000)));
        await story.cluster.wait(Promise.allSettled(rejected));
      }
      await story.cluster.advance(30_000);
    },
  },
  {
    who: 'a page of a hosted group whose snapshot hides the edit',
    setup: { members: 2, server: true },
    async play(story, first) {
      await story.write(first, 15, 70);
      await story.close(story.page(1));
      await story.write(first, 15, 12);
      await story.close(first);
      await story.load(story.page(1), story.tight);
      await story.load(first);
    },
  },
  {
    who: 'one page, with a looser rule',
    setup: { members: 1 },
    async play(story, first) {
      await story.write(first, 15, 12);
      await story.load(first, story.loose);
      await story.write(first, 25, 3);
    },
  },
];

/** Plays a story, rolls every page back, and returns the acknowledged commands that some page then lacks. */
async function lostIn({ setup, play }: Row, hasFingerprint: boolean): Promise<readonly string[]> {
  collectWarnings();
  const original = limitedTo(20, hasFingerprint);
  const cluster = await openCluster({ machine: original, ...setup });
  onTestFinished(() => cluster.close());
  const story = new Story(cluster, hasFingerprint);
  await play(story, story.page(0));
  for (const page of cluster.members) await page.reload({ machine: original });
  await cluster.advance(60_000);
  await cluster.untilConverged();
  expect(story.acknowledged.length).toBeGreaterThanOrEqual(12);
  return story.acknowledged.filter((item) => cluster.members.some(({ group }) => !group.state.includes(item)));
}

describe.each(rows)('an edit in $who', (row) => {
  test('C21 loses no command', async () => {
    expect(await lostIn(row, true)).toEqual([]);
  });

  test.runIf(process.env.CASES === 'all')('loses commands without fingerprints', async () => {
    expect(await lostIn(row, false)).not.toEqual([]);
  });
});
