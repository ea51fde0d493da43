/** Tests the URL fragments of the visualizer. Links that users have saved must stay valid. */
import type { NodeId } from 'flotilla';
import { expect, it } from 'vitest';
import { addressOf, packRun, readAddress, readSelection, unpackRun } from '../../demo/lab/address.ts';
import { defaultClusterSetup } from '../../toolkit/simulation/cluster-actions.ts';

it.each([
  ['#lesson=election', { kind: 'lesson', id: 'election', step: 0 }],
  ['#lesson=election&step=3', { kind: 'lesson', id: 'election', step: 2 }],
  ['#figure=8', { kind: 'lesson', id: 'figure-8', step: 0 }],
  ['#task=two-leaders', { kind: 'task', id: 'two-leaders', step: 0 }],
  ['#seed=42', { kind: 'seed', seed: 42, at: null }],
  ['#seed=42&at=1500', { kind: 'seed', seed: 42, at: 1500 }],
  ['#run=q1a_-w&at=0', { kind: 'run', data: 'q1a_-w', at: 0 }],
  ['#run=q1a_-w', { kind: 'run', data: 'q1a_-w', at: null }],
  ['', null],
  ['#seed=many', null],
] as const)('the URL fragment %s is parsed as %j', (hash, named) => {
  expect(readAddress(hash)).toEqual(named);
});

it('a run round-trips through packRun and unpackRun', async () => {
  const setup = { ...defaultClusterSetup, seed: 9, members: 3 };
  const run = { setup, actions: [[1200, { kind: 'add' }] as const, [1200, { kind: 'heal-all' }] as const] };
  expect(await unpackRun(await packRun(run))).toEqual(run);
});

it('a link that is cut anywhere says so', async () => {
  const packed = await packRun({ setup: { ...defaultClusterSetup, seed: 9 }, actions: [[1200, { kind: 'add' }]] });
  for (let length = 0; length < packed.length; length++) {
    await expect(unpackRun(packed.slice(0, length))).rejects.toThrow('truncated or damaged');
  }
});

it.each([
  null,
  { kind: 'member', id: 'n2' as NodeId },
  { kind: 'message', id: 17 },
  { kind: 'link', between: ['n1' as NodeId, 'n3' as NodeId] },
  { kind: 'entry', index: 4, term: 2 },
] as const)('a link preserves the displayed time and the selection %j', async (selection) => {
  const shown = { run: { setup: defaultClusterSetup, actions: [] }, recorded: null, time: 1234.5 };
  const address = (await addressOf(shown, selection)) ?? '';
  expect(readAddress(address)).toMatchObject({ kind: 'run', at: 1234 });
  expect(readSelection(address)).toEqual(selection);
  const seed = await addressOf({ ...shown, recorded: { title: 'Seed 3', seed: 3 } }, selection);
  expect(readAddress(seed ?? '')).toEqual({ kind: 'seed', seed: 3, at: 1234 });
});

it('a trace from a file has no link', async () => {
  const recorded = { title: 'trace.jsonl', seed: null };
  expect(await addressOf({ run: { setup: defaultClusterSetup, actions: [] }, recorded, time: 0 }, null)).toBeNull();
});
