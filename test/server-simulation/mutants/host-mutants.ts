/**
 * Host mutants: each disables one rule that hosts enforce, to test that the simulated year detects the consequences.
 * Mutants of member rules are in `toolkit/simulation/mutants`.
 */
import { watermarkRules } from '../../../src/features/recovery/clone-detection.ts';
import { logComparison } from '../../../src/features/recovery/log-comparison.ts';
import { GroupRooms } from '../../../src/features/rooms/group-rooms.ts';
import { AdmissionGate } from '../../../src/features/access-control/admission-gate.ts';
import { GroupSecrets } from '../../../src/features/access-control/group-secrets.ts';
import { AccessControl } from '../../../src/features/access-control/access-control.ts';
import { RecoveryPolicy } from '../../../src/features/access-control/recovery-policy.ts';
import { cloneRules } from '../../../src/identity/cloned-store.ts';
import { rulesViolatedByClones } from '../../../src/member/driver.ts';
import { Member } from '../../../src/member/member.ts';
import { standardAccessRules } from '../../../src/features/access-control/table/access-rules.ts';
import { StateComparison } from '../../../src/member/snapshots/state-comparison.ts';

export interface HostMutant {
  readonly name: string;
  /** The protocol rule in docs/internals that the mutant breaks. */
  readonly breaks: string;
  readonly bug: string;
  /** Patches the bug into this process, and returns a function that removes it. */
  readonly plant: () => () => void;
}

function replacing<Owner extends object, Name extends keyof Owner>(
  owner: Owner,
  name: Name,
  wrong: (right: Owner[Name]) => Owner[Name],
): () => () => void {
  return () => {
    const right = owner[name];
    owner[name] = wrong(right);
    return () => {
      owner[name] = right;
    };
  };
}

function both(one: HostMutant['plant'], other: HostMutant['plant']): HostMutant['plant'] {
  return () => {
    const takeOut = [one(), other()];
    return () => {
      for (const end of takeOut) end();
    };
  };
}

const rows: readonly (readonly [name: string, breaks: string, bug: string, plant: HostMutant['plant']])[] = [
  [
    'openings-share-a-mark',
    'I1',
    'a reopened store keeps its incarnation id',
    replacing(cloneRules, 'withOpening', (right) => (openings, ...rest) => {
      return openings.length > 0 ? openings : right(openings, ...rest);
    }),
  ],
  [
    'every-point-is-past',
    'I2',
    'a member accepts every watermark as part of its own history',
    replacing(watermarkRules, 'isPast', () => () => true),
  ],
  [
    'copies-go-on',
    'I3',
    'a member continues after detecting that its store is a clone',
    replacing(Member.prototype, 'checkStore', () => () => undefined),
  ],
  [
    'copies-forget',
    'I4',
    'a clone rejoins as a new member, and data that only it holds is deleted',
    replacing(logComparison, 'missingCommands', () => () => null),
  ],
  [
    'twins-go-on',
    'I5',
    'neither of two instances of one member steps down',
    replacing(watermarkRules, 'isFurther', () => () => false),
  ],
  [
    'copies-end',
    'I6',
    'a member whose log was rolled back stops permanently',
    () => {
      const rules = rulesViolatedByClones.splice(0);
      return () => void rulesViolatedByClones.push(...rules);
    },
  ],
  [
    'terms-are-counted',
    'I7',
    'two instances of a member become leader in the same term',
    replacing(cloneRules, 'termSpread', () => 1),
  ],
  [
    'states-not-compared',
    'C7',
    'members never compare their states',
    replacing(StateComparison.prototype, 'tick', () => () => undefined),
  ],
  [
    'rooms-kept-secret',
    'N5',
    'only members that joined by room name list the group in the room',
    replacing(GroupRooms.prototype, 'onMessage', () => () => true),
  ],
];

/** The host mutants for access-controlled groups, used by `test/features/access-control/chaos.long.test.ts`. */
const accessControlRows: typeof rows = [
  [
    'links-let-in',
    'P9',
    'any invite admits a device, even a revoked or expired one',
    both(
      replacing(
        AdmissionGate.prototype,
        'check',
        (right) =>
          async function letIn(this: AdmissionGate, ...given) {
            const why = await right.apply(this, given);
            return why?.reason === 'invite-ended' ? null : why;
          },
      ),
      replacing(
        AccessControl.prototype,
        'accessOf',
        (right) =>
          function accessOf(this: AccessControl, browser) {
            return right.call(this, browser) ?? 'full';
          },
      ),
    ),
  ],
  [
    'secret-stays',
    'P10',
    'the group keeps its secret when a user is removed',
    replacing(standardAccessRules, 'isSecretDue', () => (after) => after === 'begin'),
  ],
  [
    'secret-for-all',
    'P11',
    'a member hands the new secret to a browser that was removed',
    replacing(standardAccessRules, 'getsSecret', () => () => true),
  ],
  [
    'nobody-at-the-door',
    'P12',
    'a member that has the group secret leaves the public topic',
    replacing(
      standardAccessRules,
      'isOnPublicTopic',
      () =>
        ({ hasSecret }) =>
          !hasSecret,
    ),
  ],
  [
    'earlier-secrets-forgotten',
    'P13',
    'newer members cannot prove an earlier secret to a member that was offline',
    replacing(GroupSecrets.prototype, 'proofOf', () => () => Promise.resolve(null)),
  ],
  [
    'former-owners-are-followed',
    'P14',
    'a member accepts a forced recovery by a user that it knows was removed',
    replacing(RecoveryPolicy.prototype, 'acceptsGeneration', () => () => Promise.resolve(true)),
  ],
];

const mutantsOf = (from: typeof rows): readonly HostMutant[] =>
  from.map(([name, breaks, bug, plant]) => ({ name, breaks, bug, plant }));

export const hostMutants: readonly HostMutant[] = mutantsOf(rows);
export const accessControlMutants: readonly HostMutant[] = mutantsOf(accessControlRows);
