/** Mutants of the store. */
import type { Mutant } from './mutant.ts';

export const mutantsOfStorage: readonly Mutant[] = [
  {
    name: 'acknowledge-before-disk',
    breaks: 'D3 D4 A14',
    bug: 'entries are acknowledged and counted before they are durable (etcd#14370)',
    acknowledgesEarly: ({ entries }) => entries.length > 0,
  },
  {
    name: 'vote-before-disk',
    breaks: 'D1 D2 A15',
    bug: 'a vote is given before it is durable (etcd#10508, openraft#1960)',
    acknowledgesEarly: ({ hardState, entries }) => hardState !== null && entries.length === 0,
  },
  {
    name: 'vote-not-stored',
    breaks: 'D1 D9 A16',
    bug: 'the term is stored without the vote (hashicorp persistVote; openraft#1385)',
    writes: (batch) => (batch.hardState === null ? batch : { ...batch, hardState: { ...batch.hardState, vote: null } }),
  },
  {
    name: 'places-not-kept',
    breaks: 'C3',
    bug: 'commands are stored without their sequence numbers, and sent under another session after a crash',
    keeps: ({ add, remove }) => ({ add, remove }),
  },
  {
    name: 'full-disk-not-noticed',
    breaks: 'D8',
    bug: 'a batch that failed on a full disk counts as durable',
    answers: (error) => (error.code === 'QUOTA_EXCEEDED' ? null : error),
  },
  {
    name: 'not-written-when-there-is-room',
    breaks: 'D8',
    bug: 'entries that failed on a full disk are not written on retry',
    writes: (batch) => (batch.resumes === true ? { ...batch, entries: [] } : batch),
  },
  {
    name: 'removed-ends-unnoticed',
    breaks: 'M20',
    bug: 'a removed member ends before the others know of its removal, and they wait for its vote for ever',
    showsIn: { members: 3, faults: ['remove', 'slow-disk'], chaosMs: 10_000, clients: 1 },
    endsUnnoticed: true,
  },
  {
    name: 'amnesia',
    breaks: 'D9 A17',
    bug: 'a member whose store was lost comes back under its old id (cockroach#25173, dragonboat#254, etcd#10217)',
    forgetsIncarnation: true,
  },
];
