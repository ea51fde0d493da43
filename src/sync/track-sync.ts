/** The public functions that create a sync status: for an open group, and for a failure. */
import { validator } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import type { Group } from '../group/group.ts';
import type { ReadableStore } from '../observable.ts';
import type { SomeGroup, SomeOptions, Updates } from './context.ts';
import { createPageContext } from './create-context.ts';
import { validateSyncOptions } from './options.ts';
import { pageEnvironment } from './page-environment.ts';
import { type StatusSource, StatusStore } from './status-store.ts';
import { linkPanelOf, trackerOf } from './tracker.ts';
import type { SyncOptions, SyncPageOptions, SyncStatus, SyncTracker } from './types.ts';
import { createUpdates } from './updates.ts';

/**
 * Tracks whether this user's work in a group is saved. The tracker keeps changes that fail later, upgrades the group to
 * this page's rules, and offers a way out when the group cannot continue. Render it with `showSyncStatus`.
 * See `docs/guides/sync-status.md` in this package.
 *
 * A group has one tracker, which runs until the group stops. A later call replaces only the options that it names.
 * @throws RaftError INVALID_ARGUMENT
 */
export function trackSync<State, Command, Result, Value>(
  group: Group<State, Command, Result, Value>,
  options: NoInfer<SyncOptions<State, Command, Result>> = {},
): SyncTracker<Command, Result> {
  validator('an open group', (given) => 'owner' in (given as SomeGroup).control)(group, 'group');
  const environment = pageEnvironment(group.control.clock);
  return trackerOf(group as unknown as SomeGroup, options as SomeOptions, environment) as SyncTracker<Command, Result>;
}

/**
 * Returns the notices with which any user creates, saves and replaces her personal link. Render them on a settings page
 * with `showSyncStatus`. It tracks the group, uses the texts of `trackSync`, and returns the same store for each call.
 * @throws RaftError INVALID_ARGUMENT; NOT_SUPPORTED if the machine does not define `may`
 */
export function personalLinkStatus<State, Command, Result, Value>(
  group: Group<State, Command, Result, Value>,
): ReadableStore<SyncStatus> {
  trackSync(group);
  const panel = linkPanelOf(group as unknown as SomeGroup, pageEnvironment(group.control.clock));
  if (panel === null) throw new RaftError('NOT_SUPPORTED', 'personal links need roles: define `may` in the machine');
  return panel;
}

/**
 * Returns a `blocked` status for an error of opening or rendering, to pass to `showSyncStatus`. With `checkForUpdate`,
 * and while the store has a subscriber, an outdated page reloads itself once the site has another build.
 * @throws RaftError INVALID_ARGUMENT
 */
export function explainFailure(error: unknown, options: SyncPageOptions = {}): ReadableStore<SyncStatus> {
  const validated = validateSyncOptions(options);
  const environment = pageEnvironment();
  const source: StatusSource = {
    compute: () => updates.blockedBy(error),
    reconcile: (hasSubscriber) => updates.watch(hasSubscriber, { error }),
  };
  const { getSnapshot, subscribe, changed } = new StatusStore(source, environment.clock);
  const context = createPageContext(() => validated, environment, changed);
  const updates: Updates = createUpdates(context, null);
  return { getSnapshot, subscribe };
}
