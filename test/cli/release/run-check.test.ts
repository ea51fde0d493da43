/** What the release tool finds by running a candidate. `edits.real.test.ts` runs it on whole projects. */
import { expect, test } from 'vitest';
import type { WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import type { FrozenFiles } from '../../../toolkit/bin/release/frozen-files.ts';
import {
  compareInitial,
  conversionProblems,
  evaluate,
  hasHandwrittenStep,
} from '../../../toolkit/bin/release/run-check.ts';
import type { ViteProject } from '../../../toolkit/bin/release/vite-project.ts';
import { plain, release } from '../../machine/releases/lists.ts';
import { temporaryFolder } from '../../server/hosting/fixture.ts';

const previous = plain('0');
const guarded = plain('0', { may: 'editor' });

test.each([
  ['accepts a machine that gains `may`', guarded, previous, /^accepted$/],
  ['accepts a machine that keeps `may`', guarded, guarded, /^accepted$/],
  ['refuses a machine that loses `may`', previous, guarded, /cannot remove `may`/],
  ['refuses another name', plain('0', { name: 'other' }), previous, /under another name/],
  ['refuses a fingerprint', release('a', 1001), previous, /must come from `defineMachine`/],
  ['refuses an export that is no machine', undefined, previous, /must come from `defineMachine`/],
  ['refuses a machine without a reducer', { definedBy: { initial: 0 } }, previous, /must come from `defineMachine`/],
])('%s', async (_, machine, parent, expected) => {
  const project = { evaluate: () => Promise.resolve({ machine, steps: [{ previous: parent }] }) };
  const working = { file: 'rules.ts', folder: temporaryFolder(), export: 'machine' } as unknown as WorkingRules;
  const frozen = { files: new Map(), record: { export: 'machine', file: 'rules.ts' } } as unknown as FrozenFiles;
  const outcome = await evaluate(project as unknown as ViteProject, working, frozen, []).then(() => 'accepted', String);
  expect(outcome).toMatch(expected);
});

test.each([
  [{ removed: [], migrate: (state: unknown) => state }, null],
  [{ removed: 'state.a' }, 'must be a list'],
  [{ migrates: () => 0 }, 'It exports `migrates`'],
  [{ migrate: 1 }, 'must be a function'],
  [{ migrate: () => undefined }, 'returns no state'],
  [{ migrate: () => JSON.parse('') as unknown }, 'fails for a group'],
])('checks the conversions %o', (conversions, problem) => {
  expect(conversionProblems(previous, conversions)).toEqual(problem === null ? [] : [expect.stringContaining(problem)]);
});

test('notices conversions in the machine itself only if its version is new', () => {
  const converting = plain('0', { version: 2, previous, migrate: (state) => state as string[] });
  expect(hasHandwrittenStep(previous, converting)).toBe(true);
  expect(hasHandwrittenStep(converting, converting)).toBe(false);
  expect(hasHandwrittenStep(previous, plain('0', { version: 2 }))).toBe(false);
});

test('finds the fields of `initial` that are new, removed or of another kind, but accepts null for any', () => {
  const old = { same: { size: 1, gone: 1 }, list: {}, record: [], text: 1, unset: null, cleared: 1 };
  const next = { same: { size: 2, added: 1 }, list: [], record: {}, text: '', unset: 1, cleared: null };
  expect(compareInitial(old, next)).toEqual({
    unfit: ['state.same.added', 'state.list', 'state.record', 'state.text'],
    dropped: ['state.same.gone'],
  });
});
