/**
 * Mutants that replace an access control rule. Mutants of the host's secret handling and admission are in
 * `workshop/testing/year/mutants.ts`.
 */
import { type Mutant, mutantsOf } from './mutant.ts';

const yes = (): boolean => true;
const no = (): boolean => false;

export const mutantsOfPeople: readonly Mutant[] = mutantsOf('people', [
  [
    'thief-is-the-person',
    'P1',
    'who comes back with a removed device is the person again',
    { isFirstDevice: ({ isTaken }) => !isTaken },
  ],
  [
    'anyone-writes-as-others',
    'P2',
    "a command counts that another device than its author's has signed",
    { isOfDevice: yes },
  ],
  ['odd-signatures-count', 'P3', 'a signature counts on which engines disagree', { isCanonical: yes }],
  ['rights-without-roles', 'P4', 'who is in the group may do anything', { hasRight: ({ role }) => role !== null }],
  [
    'sessions-outlive-removal',
    'P5',
    'a session goes on when its device was removed and let in again',
    { isSessionOfNow: yes },
  ],
  ['last-owner-goes', 'P6', 'the last owner can be removed', { mayLoseOwner: yes }],
  ['owners-for-ever', 'P7', 'nobody can take over when the owners do not come back', { mayTakeOver: no }],
  ['owners-for-a-moment', 'P7', 'an editor takes over from an owner who is there', { mayTakeOver: yes }],
  ['links-outlive-removal', 'P8', 'a removed person comes back by a link from before', { endsInvite: no }],
  ['links-without-end', 'P9', 'an invite lets in any number, for ever', { letsIn: yes }],
  [
    'secret-outlives-removal',
    'P10',
    'who was removed knows the secret of the group',
    { isSecretDue: (after) => after === 'begin' },
  ],
  ['people-begin-again', 'P15', 'a member begins the people anew, as their owner', { mayBegin: yes }],
]);
