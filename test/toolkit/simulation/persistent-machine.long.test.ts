/** Simulations in which members keep their state in a database that loses commits in crashes, or is deleted. */
import { expect, test } from 'vitest';
import { drawPlan } from '../../../toolkit/simulation/plan.ts';
import { runPlan } from '../../../toolkit/simulation/run.ts';
import { simulate } from '../../../toolkit/simulation/simulate.ts';
import { fullTier } from '../../cases.ts';
import { bytes, LedgerFile, ledgerOn } from '../../features/persistent-machine/ledger.ts';

/** Checks the runs of some seeds, and returns where the databases were relative to the log. */
function expectNoViolation(from: number, count: number): ReadonlySet<string> {
  const relations = new Set<string>();
  const narrator = (_at: number, text: string): void => {
    const [, relation] = /^the database of \S+ is (.*)/.exec(text) ?? [];
    if (relation !== undefined) relations.add(relation);
  };
  for (let seed = from; seed < from + count; seed++) {
    // Every fourth run has access control, and every second an outbox.
    const plan = drawPlan(seed, { chaosMs: 15_000, ...(seed % 4 === 0 && { accessControl: true }) });
    const { violation } = runPlan({ ...plan, persistsState: true, keepsCommands: seed % 2 === 0 }, { narrator });
    expect.soft(violation, `seed ${seed}`).toBeNull();
  }
  return relations;
}

test('all invariants hold with and without access control and an outbox', () => {
  expect(expectNoViolation(9, 4).size).toBeGreaterThan(0);
});

test('all invariants hold, wherever the database is relative to the log', { ...fullTier, timeout: 1_800_000 }, () => {
  const [from = 9, count = 17] = process.env.PERSISTENT_SEEDS?.split('+').map(Number) ?? [];
  expect([...expectNoViolation(from, count)].toSorted()).toEqual([
    'ahead of the commit index',
    'at the commit index',
    'behind the commit index',
    'behind the snapshot',
    'empty',
    'without an applied index',
  ]);
});

test('`simulate` runs a persistent machine on a simulated database, and never calls `open`', () => {
  const file = new LedgerFile();
  const run = (invariant: (state: readonly string[]) => string | null): ReturnType<typeof simulate> =>
    simulate({
      machine: ledgerOn(file),
      clients: { count: 2, command: (random) => bytes(random.below(10) === 0 ? 'invalid' : 'item') },
      seed: 3,
      members: 3,
      faults: ['crash-majority', 'crash-loop'],
      chaosMs: 10_000,
      invariant,
    });
  const { violation, crashes, acknowledged } = run(() => null);
  expect([violation, crashes > 0, acknowledged > 0, file.calls]).toEqual([null, true, true, []]);
});
