/** The option with which the built-in machines expire their locks and leases on time. */
import { callOptions, flag } from '../arguments.ts';
import type { Due } from '../machine/machine.ts';

/** Options of `lock`, `keyValue` and `queue`. */
export interface ExpiryOptions {
  /**
   * Whether a scheduled `tick` expires locks and leases on time, instead of the next command. Once a group has used
   * this, tabs without it halt with UPGRADE_REQUIRED. Default: false.
   */
  readonly autoExpire?: boolean | undefined;
}

type Expiry = (state: { readonly nextEnd: number | null }) => Due<{ readonly op: 'tick' }> | null;

const due: Expiry = ({ nextEnd }) => (nextEnd === null ? null : { at: nextEnd, command: { op: 'tick' } });

/**
 * Returns the fields that the options add to a machine's definition.
 * @throws RaftError INVALID_ARGUMENT
 */
export function expiryOf(options: ExpiryOptions | number): { readonly due?: Expiry } {
  // `names.map(lock)` passes an index.
  if (typeof options === 'number') return {};
  return callOptions<ExpiryOptions>({ autoExpire: flag })(options).autoExpire === true ? { due } : {};
}
