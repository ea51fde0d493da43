/**
 * Refuses the packages of `caching-packages.ts` while the rules run. The developer's own page shows no fault, because
 * it has the group's region. So the check looks at who calls the built-in functions that these packages depend on.
 */
import { cachingPackages, cachingRefusal } from '../../machine/environment/caching-packages.ts';
import { ownerOf, type Replacements, withReplacements } from '../../machine/environment/replacements.ts';

/** Reading a stack is slow, so these limit how many other callers are examined. */
const maxCallsPerCommand = 50;
const maxCallsPerEdition = 5000;

const watchedMethods = (): readonly (readonly [owner: object, name: string])[] => [
  [Date, 'UTC'],
  [Date.prototype, 'getTimezoneOffset'],
  [Date.prototype, 'getUTCFullYear'],
  [Date.prototype, 'setFullYear'],
  [Date.prototype, 'setUTCFullYear'],
  [Intl.DateTimeFormat.prototype, 'formatToParts'],
  [Intl.DateTimeFormat.prototype, 'resolvedOptions'],
];

/** Matches a file of the package, also after Vite has bundled it, as in `.vite/deps/@internationalized_date.js`. */
const pathOf = (name: string): RegExp => new RegExp(`node_modules.(\\.vite.deps.)?${name.replace('/', '.')}[/\\\\.]`);

export class PackageCheck {
  readonly #report: (refusal: string) => void;
  #callsLeft = maxCallsPerEdition;

  /** @param report is told of each refusal, which the rules could catch */
  constructor(report: (refusal: string) => void) {
    this.#report = report;
  }

  /** Runs a synchronous action, in which the calls of those packages throw. */
  run<Value>(action: () => Value): Value {
    let callsLeft = Math.min(maxCallsPerCommand, this.#callsLeft);
    const examineCaller = (): void => {
      if (callsLeft === 0) return;
      const { stack = '' } = new Error('Who calls?');
      const name = cachingPackages.find((it) => pathOf(it).test(stack));
      if (name !== undefined) {
        this.#report(cachingRefusal(name));
        throw new Error(cachingRefusal(name));
      }
      callsLeft--;
      this.#callsLeft--;
    };
    const install = (replacements: Replacements): void => {
      // Code can keep a watched method beyond the action.
      replacements.whenRestored(() => (callsLeft = 0));
      for (const [start, name] of watchedMethods()) {
        const original = Reflect.get(start, name) as () => unknown;
        const watched = function (this: unknown, ...given: unknown[]): unknown {
          examineCaller();
          return Reflect.apply(original, this, given);
        };
        replacements.define(ownerOf(start, name), name, watched);
      }
    };
    return withReplacements(install, action);
  }
}
