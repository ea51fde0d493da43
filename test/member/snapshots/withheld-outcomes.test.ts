/** Which results and rejection reasons a newcomer can read in its snapshot. */
import { expect, test } from 'vitest';
import { concatenate } from '../../../src/encoding/concatenate.ts';
import { RaftError } from '../../../src/errors.ts';
import { VersionNotInForce } from '../../../src/machine/apply/group-version.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { SessionId } from '../../../src/machine/log/log-command.ts';
import { ReplicatedMachine } from '../../../src/machine/replicated-machine.ts';
import { SectionReader, splitIntoChunks } from '../../../src/machine/snapshot/snapshot-stream.ts';
import { isWithheld, withholdOutcomes } from '../../../src/machine/snapshot/withheld-outcomes.ts';
import { SingleLog } from '../../machine/single-log.ts';

/** Runs one command that ends in `outcome`, and returns what a newcomer finds of it. */
function seenByNewcomer(outcome: unknown, { isSealed = true } = {}): unknown {
  const machine = defineMachine({
    name: 'echo',
    initial: 0,
    apply(state: number) {
      if (outcome instanceof Error) throw outcome;
      return { state, result: outcome };
    },
  });
  const log = new SingleLog(machine);
  if (isSealed) log.seal();
  log.run(null);
  const newcomer = new ReplicatedMachine(machine);
  const { data } = withholdOutcomes(concatenate([...splitIntoChunks(log.replica.snapshot(), 1024)]));
  const reader = new SectionReader();
  reader.add(data);
  newcomer.restore(reader.sections);
  return newcomer.outcomeOf('user@0' as SessionId, 1)?.verdict;
}

test.each([true, null, 127, '', undefined])('K24 the result %o has at most one byte, and stays', (result) => {
  expect(seenByNewcomer(result)).toEqual({ kind: 'applied', result });
});

test.each([128, 'a', 'a secret'])('K24 the result %o is withheld, but only in a group with a lockout', (result) => {
  expect(seenByNewcomer(result)).toEqual({ kind: 'withheld' });
  expect(seenByNewcomer(result, { isSealed: false })).toEqual({ kind: 'applied', result });
});

test.each<[Error, object]>([
  [new Error('a secret'), { reason: 'the reason is no longer known' }],
  [new RaftError('NOT_ALLOWED', 'a secret'), { reason: 'the reason is no longer known', isForbidden: true }],
  [new TypeError('a secret'), { reason: 'the machine failed' }],
  [new VersionNotInForce('version 2'), { reason: 'NotInForce: version 2' }],
])("K24 the rejection %s loses only the application's text", (error, rejection) => {
  expect(seenByNewcomer(error)).toEqual({ kind: 'rejected', ...rejection });
});

test('K24 a rejection never counts as withheld', () => {
  expect(isWithheld({ index: 1, isApplied: false, value: Uint8Array.of(0xc1) })).toBe(false);
});
