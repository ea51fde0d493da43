/** Tests `runChaos` and `toBeLinearizable` with an application's machine, in its own pages. */
import type { PageAddress } from '../toolkit/playwright/index.ts';
import { checkMachineHistory, type CommandSource, runChaos } from '../toolkit/testing/index.ts';
import { expect, test } from './fixtures.ts';
import { ledger, type LedgerCommand } from './pages/ledger-machine.ts';

const pages = (harness: string, plant = '') => ({
  machine: ledger,
  url: ({ signaling, invite }: PageAddress) =>
    `${harness}chaos.html?plant=${plant}&signaling=${encodeURIComponent(signaling)}${invite ?? ''}`,
});

const chaos = {
  machine: ledger,
  command: ({ random, id }: CommandSource<unknown>): LedgerCommand => ({
    op: 'add',
    amount: random.below(20) - 10,
    id,
  }),
};

test.describe.configure({ timeout: 240_000 });

test('an application is linearizable under random faults @long', async ({ cluster, harness }) => {
  const { history } = await runChaos(await cluster(pages(harness)), { ...chaos, durationMs: 20_000 });
  expect(history).toBeLinearizable();
  expect(checkMachineHistory(history).leftOut.join()).toMatch(/context\.time.*scheduled.*of the application/);
});

test('`toBeLinearizable` finds a planted stale read, and prints the seed @long', async ({ cluster, harness }) => {
  const group = await cluster(pages(harness, 'stale-read'));
  const { history } = await runChaos(group, { ...chaos, seed: 5, durationMs: 12_000, faults: ['leader isolated'] });
  expect(() => expect(history).toBeLinearizable()).toThrow(/\(seed 5\): the read on member . is stale/);
});

test('`toBeLinearizable` finds a planted double apply @long', async ({ cluster, harness }) => {
  const group = await cluster(pages(harness, 'double-apply'));
  const { history } = await runChaos(group, { ...chaos, seed: 5, durationMs: 15_000, faults: ['slow links'] });
  expect(() => expect(history).toBeLinearizable()).toThrow('(seed 5): a command was applied twice');
});

test('`toBeLinearizable` fails without a verdict, also after `not`', () => {
  const start = { index: 1, state: ledger.initial };
  const command = { op: 'visit' } as const;
  const context = { index: 2, term: 1, time: 1, wallTime: 1, proposer: 'a', version: 1, proposal: null };
  const logged = { ...context, kind: 'applied', command, result: 1, author: { id: 'ann', role: 'owner' } };
  const outcome = { kind: 'not-done', message: 'TIMEOUT' };
  const call = { kind: 'propose', member: 'a', user: 'ann', command, invoked: 1, returned: 2, outcome };
  const history = { machine: ledger, seed: 3, start, log: [logged], calls: [call] };
  expect(() => expect(history).toBeLinearizable()).toThrow('no verdict (seed 3)');
  expect(() => expect(history).not.toBeLinearizable()).toThrow('no verdict (seed 3)');
});
