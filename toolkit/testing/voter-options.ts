/** The options of both test kits that affect which members vote. */
import { validator, type Validators } from '../../src/arguments.ts';
import { openOptionValidators } from '../../src/host/opening-options.ts';
import type { VoterPolicy } from '../../src/member/member-options.ts';

/** Options of `openCluster` and of the `cluster` fixture. */
export interface VoterOptions {
  /**
   * The `autopilot` option of the members, such as `{ voters: 1 }`. The cluster is ready when it has the voters of this
   * policy. In Playwright, your own page must pass the same policy itself. Default: Flotilla's default policy.
   */
  readonly voterPolicy?: Partial<VoterPolicy> | undefined;
  /**
   * The names of the members that run on phones, such as `['b', 'c']`. It may name members that join later. Tabs that
   * share a browser with one of them are on that phone too. Default: none.
   */
  readonly phones?: readonly string[] | undefined;
}

const validateObject = validator('an object like { voters: 1 }', (given) => typeof given === 'object');
const isMemberName = (given: unknown): boolean => typeof given === 'string' && /^[a-z]$/.test(given);

export const voterOptionValidators: Validators<VoterOptions> = {
  voterPolicy: (given, name) => openOptionValidators.autopilot(validateObject(given, name), name),
  phones: validator(
    "an array of member names like ['b', 'c']",
    (given) => Array.isArray(given) && given.every(isMemberName),
  ),
};
