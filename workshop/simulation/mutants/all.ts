/**
 * Known bugs of Raft implementations (the tables at the end of docs/internals/rules.md), each put back on purpose to
 * see whether the checkers catch it. A mutant changes exactly one thing: a rule of the core, the behaviour of the core,
 * an incoming message, the storage, the memory of sessions, or a rule of people.
 */
import { type RuleName, standardRules } from '../../../src/core/safety-rules.ts';
import type { PlanOptions } from '../plan.ts';
import type { Mutant } from './mutant.ts';
import { mutantsOfCores } from './core-mutants.ts';
import { mutantsOfMessages } from './message-mutants.ts';
import { mutantsOfPeople } from './people-mutants.ts';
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
  ...mutantsOfPeople,
];

/** The runs in which a mutant can show: a rule of people matters only where there are some. */
export const playedFor = ({ people }: Mutant): PlanOptions => (people === undefined ? {} : { people: true });

/**
 * A mutant by its name, or one in which a rule always gives the same answer: `isUpToDate = true`.
 * @throws RangeError for a name that is neither
 */
export function mutantNamed(name: string): Mutant {
  const known = mutants.find((one) => one.name === name);
  if (known !== undefined) return known;
  const [, rule = '', answer] = /^(\w+) = (true|false)$/.exec(name) ?? [];
  if (!Object.hasOwn(standardRules, rule)) {
    throw new RangeError(`there is no mutant ${name}; known are ${mutants.map((one) => one.name).join(', ')}`);
  }
  const rules = { [rule as RuleName]: () => answer === 'true' };
  return { name, breaks: '', bug: `the rule ${rule} always answers ${answer === 'true' ? 'yes' : 'no'}`, rules };
}
