/** Bugs of receipts, which show that the model of the plan `receipts` notices a replaced result. */
import type { ServerMutant } from './server-mutant.ts';

const check = 'src/member/receipts/receipt-check.ts';

export const receiptMutants: readonly ServerMutant[] = [
  {
    name: 'receipt-stops-nobody',
    bug: 'a member continues with a state that contradicts a receipt',
    breaks: ['durability', 'liveness', 'one-outcome'],
    focus: 'receipts',
    edits: [{ file: check, right: 'if (digest === receipt.digest) {', wrong: 'if (true) {' }],
  },
  {
    name: 'receipt-held-past-batch',
    bug: "a leader appends another author's command before the receipt that it holds",
    breaks: ['durability'],
    focus: 'receipts',
    edits: [
      {
        file: 'src/member/receipts/held-receipt.ts',
        right: 'held.proposer !== proposer || isOutrun',
        wrong: 'isOutrun',
      },
    ],
  },
  {
    name: 'snapshot-unconfirmed',
    bug: 'a member stores and supplies a snapshot that no receipt has confirmed',
    breaks: ['durability', 'liveness', 'no-silent-failure'],
    focus: 'receipts',
    edits: [{ file: check, right: 'this.#waiting.push({ ...change, done });', wrong: 'done(true);' }],
  },
];
