/**
 * Mutants that replace an access control rule. Mutants of the host's secret handling and admission are in
 * `test/server-simulation/mutants/host-mutants.ts`.
 */
import { type Mutant, mutantsOf } from './mutant.ts';

const yes = (): boolean => true;
const no = (): boolean => false;

export const mutantsOfAccessControl: readonly Mutant[] = mutantsOf('accessRules', [
  [
    'thief-is-the-user',
    'P1',
    'a removed device rejoins as its former user',
    { isFirstDevice: ({ isTaken }) => !isTaken },
  ],
  [
    'anyone-writes-as-others',
    'P2',
    "a command is accepted although its author's device did not sign it",
    { isOfDevice: yes },
  ],
  [
    'odd-signatures-count',
    'P3',
    'a non-canonical signature is accepted, although browser engines disagree on it',
    { isCanonical: yes },
  ],
  [
    'rights-without-roles',
    'P4',
    'every user in the group has every permission',
    { hasRight: ({ role }) => role !== null },
  ],
  [
    'sessions-outlive-removal',
    'P5',
    'a session stays valid after its device is removed and readmitted',
    { isSessionOfNow: yes },
  ],
  ['last-owner-goes', 'P6', 'the last owner can be removed', { mayLoseOwner: yes }],
  ['owners-for-ever', 'P7', 'no user can take over from inactive owners', { mayTakeOver: no }],
  ['owners-for-a-moment', 'P7', 'an editor takes over from an active owner', { mayTakeOver: yes }],
  ['links-outlive-removal', 'P8', 'a removed user rejoins with an earlier invite', { endsInvite: no }],
  ['links-without-end', 'P9', 'an invite ignores its use limit and expiry', { letsIn: yes }],
  [
    'secret-outlives-removal',
    'P10',
    'the group secret is not rotated after a removal',
    { isSecretDue: (after) => after === 'begin' },
  ],
  ['enabled-again', 'P15', 'a member enables access control again, with itself as owner', { mayEnable: yes }],
]);
