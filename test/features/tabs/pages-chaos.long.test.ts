/**
 * Randomized test in virtual time: pages of several browsers are closed, crashed, frozen, partitioned and reopened
 * while they propose commands. A failing run reports its seed.
 */
import { expect, test } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { type Fault, openCluster, RaftError, type VirtualCluster } from '../../../toolkit/testing/index.ts';
import { someOf } from '../../cases.ts';

const list = defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
});

type Cluster = VirtualCluster<string[], string, number>;
type Member = Cluster['members'][number];

/** Records the commands that one page proposes and the states that it shows, from opening until it closes. */
class Page {
  readonly member: Member;
  /** Commands that must be in the final state: acknowledged, or persisted in the outbox when the page closed. */
  readonly done: string[] = [];
  readonly notDone: string[] = [];
  readonly stepsBack: string[] = [];
  hasEnded = false;
  readonly #name: string;
  #given = 0;

  constructor(member: Member, number: number) {
    this.member = member;
    this.#name = `page ${number}`;
    let shown = member.group.state;
    member.group.subscribe((state) => {
      if (shown.some((command, i) => state[i] !== command))
        this.stepsBack.push(`${shown.join()} became ${state.join()}`);
      shown = state;
    });
  }

  give(): void {
    const command = `${this.#name}: ${++this.#given}`;
    this.member.group.propose(command, { timeoutMs: Infinity }).then(
      () => this.done.push(command),
      (error: unknown) => {
        if (error instanceof RaftError && error.outcome === 'not-done') this.notDone.push(command);
      },
    );
  }

  async end(how: 'close' | 'crash'): Promise<void> {
    const { pending } = this.member.group;
    this.done.push(...pending.filter(({ isPersisted }) => isPersisted).map(({ command }) => command));
    this.hasEnded = true;
    await this.member[how]();
  }
}

/** Checks that a settled browser has one primary tab, and that all pending commands are persisted in outboxes. */
function checkBrowser(groups: readonly Member['group'][]): void {
  const isMember = ({ members, memberId }: Member['group']): boolean => members.list.some(({ id }) => id === memberId);
  expect(groups.filter(isMember)).toHaveLength(Math.min(1, groups.length));
  expect(groups.flatMap(({ pending }) => pending.filter(({ isPersisted }) => !isPersisted))).toEqual([]);
}

async function live(seed: number, members: number, tabs: number): Promise<void> {
  const random = seededRandom(seed);
  const pick = <One>(all: readonly One[]): One | undefined => all[random.below(all.length)];
  const settings = { snapshots: { entries: 20, bytes: 100_000 }, raft: { trailingEntries: 10 } };
  const cluster = await openCluster({ machine: list, members, tabs, outbox: true, seed, settings });
  const pages = cluster.members.map((member, i) => new Page(member, i));
  const open = (): Page[] => pages.filter(({ hasEnded }) => !hasEnded);
  const faults: Fault[] = [];
  const reopen = async (): Promise<void> => {
    const member = pick(cluster.members.filter(({ isOpen }) => !isOpen));
    await member?.reopen();
    if (member !== undefined) pages.push(new Page(member, pages.length));
  };

  for (let i = 0; i < 40; i++) {
    for (let given = random.below(4); given > 0; given--) pick(open())?.give();
    await cluster.advance(random.below(12));
    const page = pick(open());
    const next = random.below(12);
    if (next < 3) await page?.end(next === 0 ? 'crash' : 'close');
    else if (next < 6) await reopen();
    else if (next < 8) await faults.shift()?.undo();
    else if (next === 8)
      faults.push(await cluster.partition(cluster.members.slice(0, tabs), cluster.members.slice(tabs)));
    else if (next === 9 && page !== undefined) faults.push(await page.member.freeze());
    else if (page !== undefined) {
      const absence = await page.member.leaveForAWhile();
      if (next === 10) faults.push(absence);
      else await absence.undo();
    }
    await cluster.advance(random.below(50));
    if (random.below(4) > 0) continue;
    await cluster.advance(5000);
    const awake = open().filter(({ member }) => member.isAwake);
    for (let first = 0; first < members; first += tabs) {
      const browser = cluster.members.slice(first, first + tabs);
      checkBrowser(awake.flatMap(({ member }) => (browser.includes(member) ? [member.group] : [])));
    }
  }
  await cluster.heal();
  while (open().length < members) await reopen();
  const isDone = (): boolean => open().every(({ member }) => member.group.pending.length === 0);
  await cluster.until('all commands have their outcome', isDone);
  await cluster.untilConverged();
  // Allow time for a duplicate command to appear.
  await cluster.advance(10_000);
  const state = (await cluster.members[0]?.state()) ?? [];
  expect(new Set(state).size).toBe(state.length);
  for (const { done, notDone, stepsBack } of pages) {
    expect(stepsBack).toEqual([]);
    expect(state).toEqual(expect.arrayContaining(done));
    expect(state.filter((command) => notDone.includes(command))).toEqual([]);
  }
}

/** Each row ends with the seeds that detect the most bugs in the outbox and in takeovers. */
test.each<[string, number, number, readonly number[]]>([
  ['three browsers', 3, 1, [4]],
  ['one browser with three tabs', 3, 3, [1]],
  ['two browsers with two tabs each', 4, 2, [4, 5]],
])(
  '%s: under random faults no page’s state rolls back, and each persisted command is applied exactly once',
  async (...row) => {
    const [, members, tabs, seeds] = row;
    for (const seed of someOf(seeds)) {
      await live(seed, members, tabs).catch((cause: unknown) => {
        throw new Error(`seed ${seed}`, { cause });
      });
    }
  },
);

test('a tab that takes over during a partition retains all state that it has shown', async () => {
  const cluster = await openCluster({ machine: list, members: 4, tabs: 2 });
  const browser = cluster.members.slice(0, 2);
  const isMember = ({ group }: Member): boolean => group.members.list.some(({ id }) => id === group.memberId);
  const running = browser.find(isMember) ?? expect.fail();
  const other = browser.find((member) => member !== running) ?? expect.fail();
  await other.propose('shown');
  await cluster.partition(browser, cluster.members.slice(2));
  await running.crash();
  await cluster.advance(5000);
  expect([isMember(other), other.group.state]).toEqual([true, ['shown']]);
});

test('a page restored from the back-forward cache reports the members that left meanwhile', async () => {
  const cluster = await openCluster({ machine: list, members: 3 });
  const gone = cluster.members[1] ?? expect.fail();
  const page = cluster.members[2] ?? expect.fail();
  const { memberId } = gone.group;
  const absence = await page.leaveForAWhile();
  await gone.close();
  await absence.undo();
  await cluster.advance(1000);
  expect(page.group.status().link.missing).toEqual([memberId]);
});

test('commands proposed offline are applied exactly once, with a reload before and after', async () => {
  const cluster = await openCluster({ machine: list, members: 3, outbox: true });
  const page = cluster.members[2] ?? expect.fail();
  const before = ['a', 'b', 'c'];
  const offline = ['d', 'e'];
  for (const command of before) await page.propose(command);
  // The outbox is emptied, and retains its last sequence number.
  await cluster.advance(3000);
  await page.reload();
  await cluster.advance(3000);
  const cut = await page.offline();
  await cluster.advance(6000);
  for (const command of offline) page.group.propose(command).catch(() => undefined);
  await cluster.advance(1000);
  await page.reload();
  await cut.undo();
  await cluster.until('the commands have their outcome', () => page.group.pending.length === 0);
  await cluster.untilConverged();
  expect(await cluster.members[0]?.state()).toEqual([...before, ...offline]);
});

test('M21 M22 a group is force-recovered repeatedly from different members, and all other members rejoin', async () => {
  const cluster = await openCluster({ machine: list, members: 3, outbox: true });
  for (let round = 0; round < 3; round++) {
    const survivor = cluster.members[round % 3] ?? expect.fail();
    const others = cluster.members.filter((member) => member !== survivor);
    await survivor.propose(`before ${round}`);
    for (const member of others) await member.crash();
    await cluster.until('the majority is gone', ({ quorum }) => !quorum.reached, [survivor]);
    await cluster.until('the links have timed out', ({ link }) => link.connected.length === 0, [survivor]);
    const { state } = survivor.group;
    await Promise.all([survivor.group.recover({ acceptDataLoss: true }), cluster.advance(1000)]);
    await survivor.close();
    const newcomer = cluster.join();
    await cluster.advance(1000);
    await survivor.reopen();
    await newcomer;
    for (const member of others) {
      await member.reopen();
      await cluster.until('the old member yields', ({ stopped }) => stopped?.code === 'RECOVERED', [member]);
      await member.reload();
    }
    for (const member of cluster.members) await member.reload();
    await cluster.untilLeader();
    for (const member of cluster.members) await member.propose(`${member.name} after ${round}`);
    await cluster.untilConverged();
    expect(survivor.group.state.slice(0, state.length)).toEqual(state);
    for (const { group } of cluster.members) expect(group.status().conflicts).toEqual([]);
  }
});
