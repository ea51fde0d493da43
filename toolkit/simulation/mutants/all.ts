/**
 * The mutants: known bugs of Raft implementations (see the tables in docs/internals/raft-core.md), reintroduced on
 * purpose to test that the checkers catch them. A mutant changes exactly one thing: a core rule, the core's behaviour,
 * incoming messages, the storage, the session table, the voter policy, or an access control rule.
 */
import { type RuleName, standardRules } from '../../../src/core/safety-rules.ts';
import type { PlanOptions } from '../plan-options.ts';
import type { Mutant } from './mutant.ts';
import { mutantsOfCores } from './core-mutants.ts';
import { mutantsOfMessages } from './message-mutants.ts';
import { mutantsOfAccessControl } from './access-control-mutants.ts';
import { mutantsOfOffers } from './offer-mutants.ts';
import { mutantsOfPolicies } from './policy-mutants.ts';
import { mutantsOfRules } from './rule-mutants.ts';
import { mutantsOfSessions } from './session-mutants.ts';
import { mutantsOfStorage } from './storage-mutants.ts';

export const mutants: readonly Mutant[] = [
  ...mutantsOfRules,
  ...mutantsOfCores,
  ...mutantsOfMessages,
  ...mutantsOfStorage,
  ...mutantsOfSessions,
  ...mutantsOfPolicies,
  ...mutantsOfAccessControl,
  ...mutantsOfOffers,
];

/** Returns the plan options that a mutant needs: those that it declares, and access control if it changes that. */
export const playedFor = ({ accessRules: users, showsIn }: Mutant): PlanOptions => ({
  ...(users !== undefined && { accessControl: true }),
  ...showsIn,
});

/**
 * Looks up a mutant by name. A name such as `isUpToDate = true` creates a mutant in which that rule returns a constant.
 * @throws RangeError if the name is unknown
 */
export function mutantNamed(name: string): Mutant {
  const known = mutants.find((one) => one.name === name);
  if (known !== undefined) return known;
  const [, rule = '', answer] = /^(\w+) = (true|false)$/.exec(name) ?? [];
  if (!Object.hasOwn(standardRules, rule)) {
    throw new RangeError(`unknown mutant ${name}; valid names include ${mutants.map((one) => one.name).join(', ')}`);
  }
  const rules = { [rule as RuleName]: () => answer === 'true' };
  return { name, breaks: '', bug: `the rule ${rule} always answers ${answer === 'true' ? 'yes' : 'no'}`, rules };
}
