/** Warns when `useOpenGroup` keeps a group open although its options or its code have changed. */
import { ignoredOptions, warnOnce } from '../group/ignored-options.ts';
import type { AnyGroup } from './group-stores.ts';

/** The hook replaces the first two options, and always calls the newest `token`. */
const followed = ['waiting', 'signal', 'token'];

/** Every render creates its inline functions again, so only their source text shows a change. */
const isSameSource = (one: unknown, other: unknown): boolean =>
  Object.is(one, other) || (typeof one === 'function' && typeof other === 'function' && String(one) === String(other));

export class IgnoredChanges {
  readonly #options: object;
  readonly #edition: object;
  readonly #warned = new Set<string>();
  /** Whether the group is open with a machine that is not in development mode. */
  #hasFixedCode = false;

  /**
   * @param options those with which the hook has opened the group
   * @param edition an object that each hot update of the component replaces
   */
  constructor(options: object | null, edition: object) {
    this.#options = options ?? {};
    this.#edition = edition;
  }

  opened({ control }: AnyGroup): void {
    this.#hasFixedCode = control.machine.onEdit === undefined;
  }

  /** Compares a render with the one that has opened the group. */
  rendered(given: object | null, edition: object): void {
    const first = this.#options;
    const options = given ?? {};
    const names = Object.keys(options).filter((name) => name !== 'machine' && !followed.includes(name));
    for (const name of ignoredOptions(first, options, names, isSameSource)) {
      warnOnce(this.#warned, `useOpenGroup keeps its first \`${name}\`: change \`key\` to open the group again`);
    }
    // If `open` supplies the machine itself, any hot update of the component may have changed it.
    const mayBeEdited = !('machine' in first) && this.#hasFixedCode && edition !== this.#edition;
    if (mayBeEdited || ignoredOptions(first, options, ['machine']).length > 0) {
      warnOnce(this.#warned, 'useOpenGroup keeps its first `machine`: reload if it differs, or use developmentMode');
    }
  }
}
