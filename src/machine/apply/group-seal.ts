/**
 * The replicated state of a group's seal, which `RunningVersion` advances. It never goes back:
 *
 * 1. **Open.** The log means what it does to 1.0.0-rc.2, which may share the group.
 * 2. **Lockout.** That release has halted. The rules still run as their code's options say.
 * 3. **Sealed.** The rules run under a `Seal`. Each later upgrade replaces only its options.
 *
 * After the first step, a **strict lockout** can halt 1.0.0-rc.3 too. The seal that it carries is strict, and so is
 * that of any later upgrade. A version that the group already runs keeps its meaning.
 */
import type { Index } from '../../core/types.ts';
import { decodeTerms, type Seal } from '../environment/seal.ts';

export type SealState =
  | { readonly kind: 'open' }
  | { readonly kind: 'lockout'; readonly hasStrictLockout: boolean }
  | { readonly kind: 'sealed'; readonly hasStrictLockout: boolean; readonly seal: Seal };

export class GroupSeal {
  state: SealState = { kind: 'open' };
  /**
   * Why the running rules may never have been meant to run unsealed: the group has had no command, or none since a
   * restore has upgraded it. Null otherwise. Only proposers read this, so a snapshot need not have it.
   */
  unused: 'new' | 'restored' | null = 'new';

  /** Null until the group is sealed. */
  get seal(): Seal | null {
    return this.state.kind === 'sealed' ? this.state.seal : null;
  }

  get hasLockout(): boolean {
    return this.state.kind !== 'open';
  }

  get hasStrictLockout(): boolean {
    return this.state.kind !== 'open' && this.state.hasStrictLockout;
  }

  lockOut(isStrict: boolean): void {
    const { state } = this;
    const hasStrictLockout = isStrict || this.hasStrictLockout;
    this.state = state.kind === 'sealed' ? { ...state, hasStrictLockout } : { kind: 'lockout', hasStrictLockout };
  }

  /**
   * Returns the seal that an upgrade entry leads to, and changes nothing.
   * @param isStrict whether the entry makes the rules strict, if they are not yet
   * @throws RangeError if its terms are malformed
   */
  after(version: number, terms: Uint8Array | undefined, index: Index, isStrict: boolean): Seal | null {
    const { seal } = this;
    const strictSince = seal?.strictSince ?? (isStrict ? index : null);
    if (terms === undefined) return seal && { ...seal, version, options: null, strictSince };
    const proposed = decodeTerms(terms);
    return { ...(seal ?? { ...proposed, index }), version, options: proposed.options, strictSince };
  }

  /** Puts the result of `after` in force. */
  upgraded(seal: Seal | null, isFromRestore: boolean): void {
    if (seal !== null) this.state = { kind: 'sealed', hasStrictLockout: this.hasStrictLockout, seal };
    else if (isFromRestore) this.unused = 'restored';
  }

  commandApplied(): void {
    this.unused = null;
  }

  /** @param version the group's machine version in the restored snapshot */
  restored(state: SealState, version: number | null): void {
    this.state = state;
    this.unused = version === null ? 'new' : null;
  }
}
