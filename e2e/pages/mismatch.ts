/** A list with a sync status, on today's code or on 1.0.0-rc.2. The query has a `Visit` as JSON. */
import '../../src/sync/sync-status.css';

export interface Visit {
  readonly build: 'today' | 'rc.2';
  readonly address: { readonly signaling: string } | { readonly server: string };
  /** Without an invite and a room, the page creates a group. */
  readonly invite?: string;
  readonly room?: string;
}

export interface TextsPage {
  readonly id: string;
  readonly invite: string;
  voters(): number;
  isHosted(): boolean;
  /** Resolves when the text is committed. */
  add(text: string): Promise<null>;
  submit(text: string): void;
  isStored(): boolean;
}

async function start({ build, address, invite, room }: Visit): Promise<void> {
  const library = await (build === 'today' ? import('../../src/index.ts') : import('virtual:released/fbf8df9a'));
  const machine = library.defineMachine({
    name: 'texts',
    initial: [] as string[],
    apply: (state: string[], text: string) => ({ state: [...state, text], result: null }),
  });
  const element = document.querySelector('#status');
  const waiting = ({ reason }: { readonly reason: string }): void => element?.replaceChildren(reason);
  const options = { machine, ...address, iceServers: [], outbox: true };
  const open = () => {
    if (invite !== undefined) return library.joinGroup({ ...options, invite, waiting });
    return room === undefined
      ? library.createGroup(options)
      : library.openRoom({ ...options, name: room, create: true, waiting });
  };
  const group = await open();
  const sync = library.trackSync(group);
  library.showSyncStatus(sync, element);
  group.subscribe((state) => document.querySelector('#texts')?.replaceChildren(state.join()));
  const texts: TextsPage = {
    id: group.id,
    invite: group.invite,
    voters: () => group.members.list.filter(({ kind }) => kind === 'voter').length,
    isHosted: () => group.status().server?.isHosted === true,
    add: (text) => group.propose(text),
    submit: (text) => void sync.submit(text),
    isStored: () => group.pending.every(({ isPersisted }) => isPersisted),
  };
  Object.assign(globalThis, { texts });
}

void start(JSON.parse(decodeURIComponent(location.search.slice(1))) as Visit);
