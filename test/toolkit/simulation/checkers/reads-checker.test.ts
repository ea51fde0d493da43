/** Tests the checker of invariant S16 (no stale reads) on constructed ReadIndex events. */
import { beforeEach, describe, expect, it } from 'vitest';
import { ReadsChecker } from '../../../../toolkit/simulation/checkers/reads-checker.ts';
import type { MemberRun } from '../../../../toolkit/simulation/cluster/member-run.ts';
import { eventOf, runOf } from './handmade-members.ts';

let committed: number;
let checker: ReadsChecker;

beforeEach(() => {
  committed = 0;
  checker = new ReadsChecker(
    (invariant, message) => {
      throw new Error(`${invariant}: ${message}`);
    },
    () => committed,
  );
});

function begin(run: MemberRun, context: number): void {
  checker.traced(run, eventOf(run, { name: 'ReadStart', context }, 1));
}

function answer(run: MemberRun, context: number, index: number): () => void {
  return () => {
    checker.traced(run, eventOf(run, { name: 'ReadReady', context, index }, 1));
  };
}

describe('the reads checker', () => {
  it('invariant S16 catches a read that misses entries committed before it started', () => {
    const run = runOf('n1', { applied: 9 });
    committed = 5;
    begin(run, 1);
    begin(run, 2);
    committed = 7;
    expect(answer(run, 1, 5)).not.toThrow();
    expect(answer(run, 2, 4)).toThrow('S16: n1 reads at 4, but 5 was committed');
  });

  it('invariant S16 catches a read that is served before its read index is applied', () => {
    const run = runOf('n1', { applied: 3 });
    begin(run, 1);
    begin(run, 2);
    expect(answer(run, 1, 3)).not.toThrow();
    expect(answer(run, 2, 4)).toThrow('a state that has reached only 3');
  });
});
