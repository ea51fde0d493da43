/** Seven stories in which a reducer is edited under the same version, deployed, and rolled back. */
import { expect, onTestFinished } from 'vitest';
import type { RaftError } from '../../../src/errors.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import type * as Testing from '../../../toolkit/testing/index.ts';
import { collectWarnings } from '../../warnings.ts';

/** Three builds of an application that stores texts, with a limit of 10, 20 and 30 characters. */
export interface Application<State, Command> {
  readonly openCluster: typeof Testing.openCluster;
  readonly tight: MachineDefinition<State, Command, unknown>;
  readonly original: MachineDefinition<State, Command, unknown>;
  readonly loose: MachineDefinition<State, Command, unknown>;
  add(text: string): Command;
  has(state: State, text: string): boolean;
}

type AnyApplication = Application<unknown, unknown>;
type Machine = AnyApplication['original'];
type Cluster = Testing.VirtualCluster<unknown, unknown, unknown>;
type Page = Testing.VirtualMember<unknown, unknown, unknown>;

function unlessHalted(error: unknown): null {
  if (['UPGRADE_REQUIRED', 'DIVERGED', 'TIMEOUT'].includes((error as RaftError).code)) return null;
  throw error;
}

class Story {
  readonly cluster: Cluster;
  readonly application: AnyApplication;
  readonly acknowledged: string[] = [];
  #written = 0;

  constructor(cluster: Cluster, application: AnyApplication) {
    this.cluster = cluster;
    this.application = application;
  }

  page(number: number): Page {
    return this.cluster.members[number] ?? expect.fail();
  }

  /** Writes items of a length, and waits a while. Returns false once the page cannot write. */
  async write(page: Page, length: number, count: number): Promise<boolean> {
    for (let i = 0; i < count; i++) {
      const item = String(this.#written++).padEnd(length, '.');
      const command = this.application.add(item);
      if (!page.isOpen || (await page.propose(command, { timeoutMs: 20_000 }).catch(unlessHalted)) === null)
        return false;
      this.acknowledged.push(item);
    }
    await this.cluster.advance(10_000);
    return true;
  }

  async close(page: Page): Promise<void> {
    await page.close();
    await this.cluster.advance(40_000);
  }

  async load(page: Page, machine?: Machine): Promise<void> {
    await page.reload({ machine }).catch(unlessHalted);
    await this.cluster.advance(30_000);
  }

  async newcomer(machine: Machine): Promise<Page> {
    await this.cluster.join({ machine }).catch(unlessHalted);
    return this.page(this.cluster.members.length - 1);
  }
}

interface Row {
  readonly who: string;
  readonly setup: { readonly members: number; readonly tabs?: number; readonly server?: boolean };
  readonly play: (story: Story, first: Page) => Promise<void>;
}

export const rows: readonly Row[] = [
  {
    who: 'a leader, which an old tab meets',
    setup: { members: 2 },
    async play(story, first) {
      await story.write(first, 15, 12);
      await story.close(story.page(1));
      await story.load(first, story.application.tight);
      await story.load(story.page(1));
    },
  },
  {
    who: 'a secondary tab that takes over',
    setup: { members: 1, tabs: 2 },
    async play(story, first) {
      await story.write(first, 15, 12);
      const second = await story.newcomer(story.application.tight);
      await story.close(first);
      await story.write(second, 5, 70);
    },
  },
  {
    who: 'a secondary tab that writes',
    setup: { members: 1, tabs: 2 },
    async play(story, first) {
      await story.write(first, 15, 12);
      await story.write(await story.newcomer(story.application.loose), 25, 3);
    },
  },
  {
    who: 'a newcomer that writes once to a server',
    setup: { members: 1, server: true },
    async play(story, first) {
      await story.write(first, 15, 12);
      await story.close(first);
      await story.write(await story.newcomer(story.application.tight), 5, 1);
      await story.load(first);
    },
  },
  {
    who: 'a newcomer that writes until the server compacts',
    setup: { members: 1, server: true },
    async play(story, first) {
      await story.write(first, 15, 12);
      await story.close(first);
      const newcomer = await story.newcomer(story.application.tight);
      const rounds = (await story.write(newcomer, 5, 1)) ? 24 : 0;
      for (let round = 0; round < rounds; round++) {
        const rejected = Array.from({ length: 10 }, () =>
          newcomer.group.propose(story.application.add('x'.repeat(30_000))),
        );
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
      await story.load(story.page(1), story.application.tight);
      await story.load(first);
    },
  },
  {
    who: 'one page, with a looser rule',
    setup: { members: 1 },
    async play(story, first) {
      await story.write(first, 15, 12);
      await story.load(first, story.application.loose);
      await story.write(first, 25, 3);
    },
  },
];

/** Plays a story, rolls every page back, and returns the acknowledged commands that some page then lacks. */
export async function lostIn<State, Command>(
  { setup, play }: Row,
  typed: Application<State, Command>,
): Promise<readonly string[]> {
  collectWarnings();
  const application = typed as unknown as AnyApplication;
  const { original } = application;
  const cluster = await application.openCluster({ machine: original, ...setup });
  onTestFinished(() => cluster.close());
  const story = new Story(cluster, application);
  await play(story, story.page(0));
  for (const page of cluster.members) await page.reload({ machine: original });
  await cluster.advance(60_000);
  await cluster.untilConverged();
  expect(story.acknowledged.length).toBeGreaterThanOrEqual(12);
  return story.acknowledged.filter((item) => cluster.members.some(({ group }) => !application.has(group.state, item)));
}
