/** The pages of a hosted board cannot connect to each other, so each has only its link to the server. */
import type { GroupStatus } from '../../../src/group/status.ts';
import type { Versions } from '../../../src/group/versions.ts';
import type { OpeningOptions } from '../../../src/host/opening-options.ts';
import { defineMachine, type ReducerMachine } from '../../../src/machine/define/reducer.ts';
import { hostingWorker } from '../../../src/server/edge/index.ts';
import type { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { Tab } from '../tests/simulated-tab.ts';
import { minuteMs, Site, type Visitor } from './site.ts';

/** What the old page and the new one say about versions. */
interface VersionViews {
  readonly newer: Versions['newer'];
  readonly waiting: string | undefined;
}

export interface RelayedStories {
  /** An old page votes, and a new one joins. The old page stays while the server hibernates, and then closes. */
  relayedUpgrade(
    scheduler: Scheduler,
    hasRoles: boolean,
  ): Promise<Record<'awake' | 'hibernating' | 'woken', VersionViews> & { afterClosing: string | undefined }>;
  /** A new page joins, and closes before the upgrade. Returns the old page's `versions.newer` in turn. */
  relayedRollback(scheduler: Scheduler): Promise<Versions['newer'][]>;
  /** Returns `versions.newer` of an old page's second tab, before and after it has taken over the vote. */
  relayedTakeover(scheduler: Scheduler): Promise<Versions['newer'][]>;
  /** Three people on one network write, rest and write again. */
  relayedStatus(scheduler: Scheduler): Promise<{ problems: string[]; hasHibernated: boolean; cards: string[] }>;
  /** Returns each page's `isHosted` while the server needs one of two voting pages. */
  relayedVoters(scheduler: Scheduler): Promise<(boolean | undefined)[]>;
}

type Machine = ReducerMachine<number, string, number>;

const rules = {
  name: 'board',
  initial: 0,
  apply: (cards: number, _card: string) => ({ state: cards + 1, result: cards + 1 }),
};

function releases(hasRoles: boolean): readonly [Machine, Machine] {
  const first = hasRoles ? defineMachine({ ...rules, may: 'editor' }) : defineMachine(rules);
  const next = { ...rules, version: 2, previous: first, migrate: (cards: number) => cards };
  return [first, hasRoles ? defineMachine({ ...next, may: 'editor' }) : defineMachine(next)];
}

const isVoter = ({ board }: Visitor): boolean =>
  board.members.list.some(({ id, kind }) => id === board.memberId && kind === 'voter');

/** Its browsers share a network, so a failing connection looks like one that waits for a permission. */
class RelayedSite extends Site {
  constructor(scheduler: Scheduler) {
    super(scheduler, () => hostingWorker());
  }

  async start(machine: Machine, options: OpeningOptions<unknown> = {}): Promise<Visitor> {
    const address = await this.serverAddress();
    const creator = await this.visit((host) => host.create(machine, address, options), { mayPrompt: true });
    await this.until(() => creator.board.status().server?.isHosted === true);
    await creator.addCard();
    return creator;
  }

  follow({ board }: Visitor, machine: Machine, options: OpeningOptions<unknown> = {}): Promise<Visitor> {
    return this.visit((host) => host.join(machine, board.invite, options), { mayPrompt: true });
  }

  async until(holds: () => boolean): Promise<void> {
    if ((await this.timeUntil(holds, minuteMs)) === Infinity) throw new Error(`timed out until ${String(holds)}`);
  }

  /** Returns whether the object has hibernated. It asks its pages after every ten idle minutes. */
  async rest(): Promise<boolean> {
    return (await this.timeUntil(() => !this.object.isAwake, 25 * minuteMs)) < Infinity;
  }
}

export const relayedStories: RelayedStories = {
  async relayedUpgrade(scheduler, hasRoles) {
    const site = new RelayedSite(scheduler);
    const [first, second] = releases(hasRoles);
    const ann = await site.start(first);
    await site.until(() => isVoter(ann));
    const ben = await site.follow(ann, second);
    const view = async (): Promise<VersionViews> => {
      await site.sleep(5000);
      return {
        newer: await ann.run(({ versions }) => versions.newer),
        waiting: await ben.run(({ versions }) => versions.pendingUpgrade?.userMessage),
      };
    };
    await view();
    await ann.run(({ presence }) => presence.set({ name: 'Ann' }));
    const awake = await view();
    // A relayed value keeps the server awake.
    await ann.run(({ presence }) => presence.set(null));
    if (!(await site.rest())) throw new Error('the object stays awake');
    const hibernating = await view();
    await ann.addCard();
    const woken = await view();
    await ann.tab.close();
    await site.sleep(minuteMs);
    return { awake, hibernating, woken, afterClosing: ben.board.versions.pendingUpgrade?.userMessage };
  },

  async relayedRollback(scheduler) {
    const site = new RelayedSite(scheduler);
    const [first, second] = releases(false);
    const ann = await site.start(first);
    const seen = [ann.board.versions.newer];
    await ann.run((board) =>
      board.on('status', () => {
        if (board.versions.newer !== seen.at(-1)) seen.push(board.versions.newer);
      }),
    );
    const ben = await site.follow(ann, second);
    await site.sleep(5000);
    await ben.tab.close();
    await site.sleep(5000);
    return seen;
  },

  async relayedTakeover(scheduler) {
    const site = new RelayedSite(scheduler);
    const [first, second] = releases(false);
    const ann = await site.start(first);
    const board = await new Tab(ann.browser).run((host) => host.join(first, ann.board.invite));
    await site.follow(ann, second);
    await site.sleep(5000);
    const before = board.versions.newer;
    await ann.tab.close();
    await site.sleep(5000);
    return [before, board.versions.newer];
  },

  async relayedStatus(scheduler) {
    const site = new RelayedSite(scheduler);
    const [machine] = releases(true);
    const ann = await site.start(machine);
    const visitors = [ann, await site.follow(ann, machine), await site.follow(ann, machine)];
    await site.sleep(2000);
    const problems = new Set<string>();
    const note = ({ problem, signalingProblem }: GroupStatus): void => {
      for (const sentence of [problem, signalingProblem]) if (sentence !== undefined) problems.add(sentence);
    };
    for (const visitor of visitors) await visitor.run((board) => board.on('status', () => note(board.status())));
    const write = (): Promise<string[]> => Promise.all(visitors.map((visitor) => visitor.addCard()));
    await site.sleep(minuteMs);
    const early = await write();
    const hasHibernated = await site.rest();
    await site.sleep(2 * minuteMs);
    const cards = [...early, ...(await write())];
    return { problems: [...problems], hasHibernated, cards };
  },

  async relayedVoters(scheduler) {
    const site = new RelayedSite(scheduler);
    const [machine] = releases(false);
    const options = { autopilot: false } as const;
    const ann = await site.start(machine, options);
    const ben = await site.follow(ann, machine, options);
    const visitors = [ann, ben, await site.follow(ann, machine, options)];
    await site.until(() => ann.board.members.list.length === 4);
    await ann.run(({ members }) => members.promote(ben.board.memberId));
    await site.sleep(5000);
    return visitors.map(({ board }) => board.status().server?.isHosted);
  },
};
