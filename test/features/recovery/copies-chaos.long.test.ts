/**
 * Randomized test in which laptops open, close, and have their disks cloned or rolled back at any moment. At the end
 * all laptops are open, and two properties must hold: they show the same state, and every acknowledged command that is
 * on some disk is either in that state or was reported as lost. A failing run reports its seed.
 */
import { expect, test } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import type { LogEntry } from '../../../src/member/member-status.ts';
import type { MemoryStores } from '../../../src/storage/memory.ts';
import { hostMutants, accessControlMutants } from '../../server-simulation/mutants/host-mutants.ts';
import { cloneDisk, type Laptop, Laptops } from './copies.ts';
import { cases } from '../../cases.ts';
import { failureOf, firstSeeds, mutantTest, PinnedSeeds } from '../../pinned-seeds.ts';
import { releaseCrypto } from '../../seeded-crypto.ts';

interface Life {
  /** The number of rounds in which a forced recovery was needed. */
  readonly recoveries: number;
  /** The number of members that rejoined under a new id. */
  readonly changed: number;
}

async function live(seed: number, mayCopy: boolean): Promise<Life> {
  const random = seededRandom(seed);
  const world = new Laptops();
  await world.gather(1 + random.below(3));
  const members = new Map(world.all.map((laptop) => [laptop, laptop.group?.memberId]));
  const backups = new Map<Laptop, MemoryStores>();
  const acknowledged = new Set<string>();
  let commands = 0;
  const steps = 12 + random.below(15);
  for (let i = 0; i < steps; i++) {
    const laptop = world.all[random.below(world.all.length)] ?? expect.fail();
    const step = random.below(mayCopy ? 14 : 11);
    if (step < 6) {
      const command = `${laptop.name}: ${++commands}`;
      laptop.group?.propose(command, { timeoutMs: Infinity }).then(
        () => acknowledged.add(command),
        () => undefined,
      );
    } else if (step < 8) laptop.close();
    else if (step < 11 && laptop.group === null) await laptop.open();
    else if (step === 11 && world.all.length < 5) laptop.copy();
    else if (step === 12) backups.set(laptop, cloneDisk(laptop.disk));
    else if (step === 13) {
      const backup = backups.get(laptop);
      if (backup === undefined) continue;
      laptop.close();
      laptop.disk = cloneDisk(backup);
    }
    await world.pass(random.below(4) === 0 ? 5000 : random.below(500));
  }

  // Collect the commands on the disks by opening each laptop alone.
  for (const laptop of world.all) laptop.close();
  const stored = new Set<string>();
  for (const laptop of world.all) {
    for (const command of (await laptop.open()).state) stored.add(command);
    laptop.close();
  }
  const told = new Set<string>();
  for (const laptop of world.all) await laptop.open();
  const isStable = (): boolean =>
    world.all.every(({ group }) => {
      const { phase, quorum } = group?.status() ?? {};
      const isWell = phase === 'running' && quorum?.reached === true;
      return isWell && group?.state.join() === world.all[0]?.group?.state.join();
    });
  let recoveries = 0;
  for (let round = 0; !isStable(); round++) {
    await world.pass(5000);
    if (round > 20) throw new Error(`the laptops never agree: ${world.describe()}`);
    for (const laptop of world.all) {
      const stopped = laptop.group?.status().stopped;
      if (!stopped) continue;
      if (stopped.code !== 'RECOVERED') throw stopped;
      for (const { command } of (stopped.cause ?? []) as LogEntry<string>[]) if (command !== null) told.add(command);
      await laptop.open();
    }
    if (round % 6 !== 5 || world.all.some(({ group }) => group?.status().quorum.reached)) continue;
    recoveries++;
    for (const { group } of world.all) if (await world.recover(group)) break;
  }
  const [first, ...others] = world.all.map(({ group }) => group?.state ?? []);
  for (const other of others) expect(other).toEqual(first);
  for (const laptop of world.all) for (const command of laptop.lostCommands) told.add(command);
  const silent = [...stored].filter(
    (command) => acknowledged.has(command) && !first?.includes(command) && !told.has(command),
  );
  expect(silent).toEqual([]);
  const changed = [...members].filter(([{ group }, member]) => group?.memberId !== member).length;
  return { recoveries, changed };
}

/**
 * Runs `count` consecutive seeds and sums their results.
 * @throws Error that names the first failing seed
 */
async function search(mayCopy: boolean, from = 1, count = 6): Promise<Life> {
  const sum = { recoveries: 0, changed: 0 };
  for (let seed = from; seed < from + count; seed++) {
    const { recoveries, changed } = await live(seed, mayCopy).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    });
    sum.recoveries += recoveries;
    sum.changed += changed;
  }
  return sum;
}

test('I1 I2 no member is mistaken for a clone if no disk was cloned or rolled back', async () => {
  expect(await search(false, 1, cases(6))).toEqual({ recoveries: 0, changed: 0 });
});

test('I3 I4 I5 I6 cloned stores converge, and no stored acknowledged command is lost silently', async () => {
  expect((await search(true)).changed).toBeGreaterThan(0);
});

const seeds = new PinnedSeeds(import.meta.url);

test.each(['I1', 'I2', 'I4', 'I5'])(
  '%s is broken by a mutant, and the randomized test detects it',
  mutantTest,
  (rule) => {
    const { name, plant } = hostMutants.find(({ breaks }) => breaks === rule) ?? expect.fail();
    const failure = (seed: number): Promise<string> => failureOf(() => live(seed, true).finally(releaseCrypto));
    return seeds.expectDetected(name, {
      detects: async (seed) => {
        const takeOut = plant();
        return (await failure(seed).finally(takeOut)) !== '';
      },
      passes: async (seed) => (await failure(seed)) === '',
      candidates: firstSeeds(500),
    });
  },
);

/**
 * Lets a voter and its clone each form a majority with one of the other two voters, and returns the distinct terms in
 * which the two majorities commit. The randomized test does not detect a violation of I7 within 100 seeds.
 */
async function termsOfTwoMajorities(): Promise<ReadonlySet<number>> {
  const world = new Laptops();
  const [a, b, c] = await world.gather(3);
  if (!a || !b || !c) return expect.fail();
  await world.pass(1000);
  // Only clones are opened, because a member may give up its vote in a graceful shutdown.
  const majorities = [a, b].map((voter) => [voter.copy(), c.copy()] as const);
  for (const laptop of [a, b, c]) laptop.close();
  const terms = new Set<number>();
  for (const [one, other] of majorities) {
    const group = await one.open();
    await other.open();
    expect(await world.propose(one, one.name)).toBe(true);
    terms.add(group.status().member.term);
    for (const laptop of [one, other]) laptop.close();
  }
  return terms;
}

test('I7 is broken by a mutant, and a scripted scenario detects two leaders in one term', async () => {
  const { plant } = hostMutants.find(({ name }) => name === 'terms-are-counted') ?? expect.fail();
  expect(await termsOfTwoMajorities().finally(releaseCrypto)).toHaveLength(2);
  const takeOut = plant();
  expect(await termsOfTwoMajorities().finally(takeOut)).toHaveLength(1);
});

/**
 * Lets a rolled-back voter and a lagging one overwrite a command that the third has committed, and returns whether the
 * third then rejoins. In random runs, the watermarks (I2) almost always reveal the rollback first.
 */
async function rejoinsAfterConflict(): Promise<boolean> {
  const world = new Laptops();
  const [a, b, c] = await world.gather(3);
  if (!a || !b || !c) return expect.fail();
  await world.pass(1000);
  const lagging = b.copy();
  const rolledBack = c.copy();
  b.close();
  expect(await world.propose(a, 'lost')).toBe(true);
  for (const laptop of [a, c]) laptop.close();
  const leader = await lagging.open();
  await rolledBack.open();
  expect(await world.propose(lagging, 'after')).toBe(true);
  await world.tabs.outcome(leader.members.transferLeadership(leader.memberId));
  const group = await a.open();
  world.tabs.network.disconnect(a.links ?? expect.fail(), rolledBack.links ?? expect.fail());
  await world.tabs.until(() => group.status().stopped !== null || group.state.includes('after'), 'the conflict');
  return group.status().stopped === null;
}

test('I6 is broken by a mutant, and a scripted scenario detects that a member stops', async () => {
  const { plant } = hostMutants.find(({ name }) => name === 'copies-end') ?? expect.fail();
  expect(await rejoinsAfterConflict().finally(releaseCrypto)).toBe(true);
  const takeOut = plant();
  expect(await rejoinsAfterConflict().finally(takeOut)).toBe(false);
});

test('every host mutant has a pinned seed or a scripted test, and every seed has a mutant', () => {
  const otherFiles = [
    '../access-control/chaos.long.test.ts',
    '../../server-simulation/tests/simulate-year.long.test.ts',
  ];
  const pinnedElsewhere = otherFiles.flatMap((file) => new PinnedSeeds(new URL(file, import.meta.url)).names);
  const tested = [...seeds.names, ...pinnedElsewhere, 'terms-are-counted', 'copies-end'];
  expect(tested.toSorted()).toEqual([...hostMutants, ...accessControlMutants].map(({ name }) => name).toSorted());
});
