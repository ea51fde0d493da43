/** The state that new code shows while its group still runs an earlier machine version. */
import type { RaftError } from '../../errors.ts';
import { migrationFailed } from '../apply/group-version.ts';
import { runRules } from '../environment/run-rules.ts';

/** The newest version of a machine, as far as a view needs it. */
interface Newest<State> {
  readonly version: number;
  migrate(state: unknown, from: number): State;
}

/** Caches a state (`of`) migrated to this code's version. It is immutable, so forks of an instance can share it. */
export interface MigratedView<State> {
  readonly of: unknown;
  /** The last successful result. */
  readonly state: State;
  /** MIGRATION_FAILED if `of` could not be migrated. */
  readonly error: RaftError | null;
}

/** Returns the view of `of`, a state of the version `form`. That is `last` itself if the state has not changed. */
export function viewOf<State>(
  last: MigratedView<State>,
  of: unknown,
  form: number,
  newest: Newest<State>,
): MigratedView<State> {
  if (last.of === of) return last;
  try {
    const state = runRules({ isPrediction: true }, () => newest.migrate(of, form));
    if (state === undefined) throw new Error('`migrate` returned no state');
    return { of, state, error: null };
  } catch (cause) {
    // Reuse the same error object while migration keeps failing, so that listeners are notified only once.
    return { of, state: last.state, error: last.error ?? migrationFailed(form, newest.version, cause) };
  }
}
