/** Warns when `useOpenGroup` keeps a group open although its options or its code have changed. */
import { ignoredOptions, warnOnce } from '../group/ignored-options.ts';

/** The hook replaces the first two options, and always calls the newest `token`. */
const followed = ['waiting', 'signal', 'token'];

/** Every render creates its inline functions again, so only their source text shows a change. */
const isSameSource = (one: unknown, other: unknown): boolean =>
  Object.is(one, other) || (typeof one === 'function' && typeof other === 'function' && String(one) === String(other));

export class IgnoredChanges {
  readonly #open: unknown;
  readonly #options: object | null;
  readonly #warned = new Set<string>();
  /** Whether the group is open with a machine that is not in development mode. */
  #hasFixedCode = false;

  /** Takes the arguments with which the hook has opened the group. */
  constructor(open: unknown, options: object | null) {
    this.#open = open;
    this.#options = options;
  }

  opened({ internals }: { readonly internals?: { readonly machine: { readonly onEdit?: unknown } } }): void {
    this.#hasFixedCode = internals?.machine.onEdit === undefined;
  }

  /** Compares the options of a render with the first ones. */
  rendered(options: object | null): void {
    const first = this.#options;
    if (first === null || options === null) return;
    const names = Object.keys(options).filter((name) => name !== 'machine' && !followed.includes(name));
    for (const name of ignoredOptions(first, options, names, isSameSource)) {
      warnOnce(this.#warned, `useOpenGroup keeps its first \`${name}\`: change \`key\` to open the group again`);
    }
    if (ignoredOptions(first, options, ['machine']).length > 0) this.#warnAboutMachine();
  }

  /**
   * Called whenever the hook's effect runs. Only a hot update runs it again for an open group with another function.
   * The hook cannot see which machine that function would pass, unless the machine is among the options.
   */
  mounted(open: unknown): void {
    const isVisible = this.#options !== null && 'machine' in this.#options;
    if (this.#hasFixedCode && !isVisible && open !== this.#open) this.#warnAboutMachine();
  }

  #warnAboutMachine(): void {
    const remedy = 'if the new one differs, reload, or use developmentMode';
    warnOnce(this.#warned, `useOpenGroup keeps its first \`machine\`: ${remedy}`);
  }
}
