/** The parts of a group that components render, as stores. The React, Vue and Svelte bindings subscribe to these. */
import { validator, type Validator } from '../arguments.ts';
import type { Group } from '../group/group.ts';
import type { InviteEntry, Me, UserEntry } from '../group/users.ts';
import type { PresenceSnapshot } from '../group/presence.ts';
import type { PendingCommand } from '../group/proposing.ts';
import type { GroupStatus } from '../group/status.ts';
import type { Versions } from '../group/versions.ts';
import type { ReadableStore } from '../observable.ts';

/** A group in code that cannot be generic, such as a context. The bindings cast it to the caller's types. */
export type AnyGroup = Group<unknown, unknown, unknown>;

export interface Store<Value> {
  /** Returns the current value, which is referentially stable until it changes. */
  readonly getSnapshot: () => Value;
  /** Calls `changed` when the value may have changed. Returns a function that unsubscribes. */
  readonly subscribe: (changed: () => void) => () => void;
}

/** Validates that a value is a `Group`, by checking for the methods that the hooks call. */
export const validateGroup: Validator = validator('an open group', (given) => {
  const group = given as AnyGroup;
  return typeof group.select === 'function' && typeof group.close === 'function';
});

/** The result of `useUsers`. */
export interface UsersView {
  /** The current user; null until the group has admitted this browser, and without access control. */
  readonly me: Me | null;
  readonly users: readonly UserEntry[];
  /** `users` without the group's server. See `Users.people`. */
  readonly people: readonly UserEntry[];
  readonly invites: readonly InviteEntry[];
}

export const noUsers: UsersView = { me: null, users: [], people: [], invites: [] };

/** Reports this tab's own changes synchronously, as controlled inputs need. */
const eager = <Value>(store: ReadableStore<Value>): Store<Value> =>
  store.subscribeEagerly === undefined ? store : { ...store, subscribe: store.subscribeEagerly };

export const stateStore = (group: AnyGroup, optimistic: boolean): Store<unknown> =>
  eager(group.select((state) => state, { optimistic }));

export const statusStore = (group: AnyGroup): Store<GroupStatus> => ({
  getSnapshot: () => group.status(),
  subscribe: (changed) => group.on('status', changed),
});

export const pendingStore = (group: AnyGroup): Store<readonly PendingCommand<unknown, unknown>[]> => ({
  getSnapshot: () => group.pending,
  subscribe: (changed) => group.on('pending', changed),
});

/** A value that changes only with the status, but far less often. Its subscribers hear of its own changes alone. */
function partOfStatus<Value>(group: AnyGroup, getSnapshot: () => Value): Store<Value> {
  return {
    getSnapshot,
    subscribe(changed) {
      let reported = getSnapshot();
      return group.on('status', () => {
        const before = reported;
        reported = getSnapshot();
        if (reported !== before) changed();
      });
    },
  };
}

export const sameVersions: Versions = { newer: null, pendingUpgrade: null, strandedCommands: 0 };

export const versionsStore = (group: AnyGroup): Store<Versions> => partOfStatus(group, () => group.versions);

export const otherTabsStore = (group: AnyGroup): Store<number> => group.pendingInOtherTabs;

export const presenceStore = (group: AnyGroup): Store<PresenceSnapshot<unknown>> =>
  eager(group.presence.select((snapshot) => snapshot));

export function usersStore(group: AnyGroup): Store<UsersView> {
  let view = noUsers;
  const getSnapshot = (): UsersView => {
    const { me } = group;
    if (me === null) return noUsers;
    const { list: users, people } = group.users;
    const invites = group.invites.list;
    if (me !== view.me || users !== view.users || invites !== view.invites) view = { me, users, people, invites };
    return view;
  };
  return partOfStatus(group, getSnapshot);
}
