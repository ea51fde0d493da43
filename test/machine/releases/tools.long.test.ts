/** The testing and development tools accept a machine with releases. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { developmentMode } from '../../../src/features/development/development-mode.ts';
import { checkMachine } from '../../../src/machines/check-machine.ts';
import { simulate } from '../../../toolkit/simulation/simulate.ts';
import { checkMachineHistory, openCluster, runChaos } from '../../../toolkit/testing/index.ts';
import { cases } from '../../cases.ts';
import { firstSeeds } from '../../pinned-seeds.ts';
import { collectWarnings } from '../../warnings.ts';
import { fork, type ListOptions, plain, release } from './lists.ts';

const due: ListOptions['due'] = (items) => (items.length % 4 === 0 ? { at: 0, command: 'due' } : null);
const variants: readonly (readonly [string, ListOptions])[] = [
  ['plain rules', {}],
  ['`may` and `due`', { may: 'editor', due }],
];

/** A merge of two branches, whose root has adopted a machine. */
function mergeOf(options: ListOptions) {
  const root = release('1', 1001, [plain('0', options)], options);
  const branches = ['a', 'b'].map((label) => release(label, 1002, [root], options));
  return release('f', 1003, branches, options);
}

test.each(variants)('`checkMachine` runs a release with %s, and finds its nondeterminism', (_, options) => {
  collectWarnings();
  expect(checkMachine(mergeOf(options), ['w', 'x', 'y', 'z'])).toEqual({ rejected: 0, divergences: [] });
  let calls = 0;
  const apply = (items: string[]) => ({ state: [...items, `${calls++}`], result: '' });
  expect(checkMachine(mergeOf({ ...options, apply }), ['x']).divergences.map(({ kind }) => kind)).toContain('again');
});

test.each(variants)('`simulate` runs a release with %s', (_, options) => {
  for (const seed of firstSeeds(cases(3))) {
    let longest = 0;
    const { violation } = simulate({
      machine: mergeOf(options),
      seed,
      chaosMs: 5000,
      clients: { command: (random) => `${random.below(100)}` },
      invariant(items) {
        longest = Math.max(longest, items.length);
        return null;
      },
    });
    expect(violation).toBeNull();
    expect(longest).toBeGreaterThan(3);
  }
});

test.each(variants)('`runChaos` checks a release with %s against its reducer', async (_, options) => {
  const machine = mergeOf(options);
  const cluster = await openCluster({ machine });
  onTestFinished(() => cluster.close());
  const { history } = await runChaos(cluster, { machine, seed: 1, durationMs: 3000, command: ({ id }) => `${id}` });
  const { verdict, explanation } = checkMachineHistory(history);
  expect(verdict, explanation).toBe('linearizable');
  expect(checkMachineHistory({ ...history, machine: release('c', 1003, [], options) }).verdict).toBe('violated');
});

test('`developmentMode` runs a release, upgrades to the next, and replays both from a snapshot', async () => {
  vi.stubEnv('NODE_ENV', 'development');
  const loadPage = (): boolean => Reflect.deleteProperty(globalThis, Symbol.for('flotilla.development'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    loadPage();
  });
  const { root, b } = fork();
  const cluster = await openCluster({ machine: developmentMode(root), members: 1 });
  onTestFinished(() => cluster.close());
  const [page = expect.fail()] = cluster.members;
  await page.propose('x');
  loadPage();
  await page.reload({ machine: developmentMode(b) });
  await page.propose('y');
  await cluster.wait(page.group.upgrade());
  await page.propose('z');
  await cluster.wait(page.group.snapshot());
  await page.reload();
  expect(page.group.state).toEqual(['1', '1:x', '1:y', '1>b', 'b:z']);
});
