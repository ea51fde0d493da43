/** What the features share in order to open a room at a server's named address, where the user may have an account. */
import type { Group } from '../group/group.ts';
import type { WaitingListener } from '../group/status.ts';
import type { GroupId } from '../ids.ts';
import type { Host } from './host.ts';
import type { GroupOptions, ServerOption, WaitOptions } from './public-api.ts';

/** The parts of an ordinary room search that its caller can replace. */
export interface SearchHooks {
  readonly signal: AbortSignal;
  readonly waiting: WaitingListener;
  /** Delays the creation of a group until it resolves. */
  readonly beforeCreate: () => Promise<void>;
}

export type AccountRoomOptions<State, Command, Result, Value> = GroupOptions<State, Command, Result, Value> &
  ServerOption &
  Pick<WaitOptions, 'waiting'> & {
    readonly id?: GroupId;
    /** Called if the server has no `authorize`. If it rejects, so does the call. */
    readonly checkPublicRoom: () => Promise<void>;
  };

/** Opens the group of the user's account, or else calls `search` for an ordinary room. */
export type NamedRoomOpener = <State, Command, Result, Value>(
  host: Host,
  options: AccountRoomOptions<State, Command, Result, Value>,
  search: (hooks?: SearchHooks) => Promise<Group<State, Command, Result, Value>>,
) => Promise<Group<State, Command, Result, Value>>;
