/** The outcomes that a proposer holds until enough disks have their commands (D15). */
import { expect, test } from 'vitest';
import { encodePayload } from '../../../src/machine/log/log-command.ts';
import { defaultProposalLimits } from '../../../src/member/member-options.ts';
import type { ProposalOutcome } from '../../../src/member/commands/proposal.ts';
import { newProposals } from '../../../src/member/commands/proposals.ts';

/** Returns a queue whose one command turned out to be applied at index 7 when a snapshot was restored. */
function recovered() {
  const proposals = newProposals<string>(
    { below: () => 0 },
    { now: () => 0, wallTime: () => 0 },
    defaultProposalLimits,
  );
  const outcomes: ProposalOutcome<string>[] = [];
  const payload = encodePayload({ kind: 'command', version: 1, body: Uint8Array.of(1) });
  proposals.add(payload, 0, (outcome) => outcomes.push(outcome));
  proposals.openSession(0);
  proposals.batchSent(proposals.nextBatch(100) ?? expect.fail());
  proposals.recover({
    minDurableCopies: 2,
    lastOf: () => 1,
    isForgotten: () => false,
    outcomeOf: () => ({ index: 7, verdict: { kind: 'applied', result: 'done' } }),
  });
  return { proposals, outcomes };
}

test('D15 an outcome from a snapshot waits until enough disks have its index', () => {
  const { proposals, outcomes } = recovered();
  proposals.acknowledge(6);
  expect([outcomes, proposals.pending]).toEqual([[], 1]);
  proposals.acknowledge(7);
  expect([outcomes, proposals.pending]).toEqual([[{ kind: 'applied', result: 'done', index: 7 }], 0]);
});

test('D15 a held outcome becomes unknown when the store is replaced, because its index may be reused', () => {
  const { proposals, outcomes } = recovered();
  proposals.pauseUntilCaughtUp();
  proposals.acknowledge(7);
  expect(outcomes).toMatchObject([{ kind: 'failed', error: { code: 'COPIED', outcome: 'unknown' } }]);
});
