/**
 * The shell of the small applications. The URL selects what is open: an invite, a room (`?room=kitchen`), a stored
 * group (`#id=…`), or a new group (`#new`). Otherwise it lists the stored groups.
 */
import {
  type Cause,
  createGroup,
  exportStore,
  type Group,
  type GroupId,
  hasInvite,
  inspectStorage,
  joinGroup,
  type MachineDefinition,
  openGroup,
  openRoom,
  RaftError,
  type SyncOptions,
} from 'flotilla';
import {
  GroupProvider,
  type OpenGroupResult,
  type OpeningProgress,
  useConnection,
  useGroup,
  useOpenGroup,
  useSyncStatus,
} from 'flotilla/react';
import { type ReactElement, type ReactNode, StrictMode, useEffect, useState } from 'react';
import { ConfirmJoin } from './confirm-join.tsx';
import { iceServers } from './ice-servers.ts';
import { here, type Here } from './online-users.tsx';
import { LoadingBar } from './loading-bar.tsx';
import { addressOfList, OwnGroups } from './own-groups.tsx';
import { browserStorage } from './page-storage.ts';
import { SameName } from './same-name.tsx';
import { inviteAt, signalingHere } from './signaling.ts';
import { explainFailure } from './start-problem.ts';
import { createTranslatableRoot } from './translatable-root.ts';
import { adoptUserName, userName } from './user-name.ts';
import 'flotilla/sync-status.css';
import './page.css';

/** What the address of a group that this browser has begins with. */
const storedGroup = '#id=';

const room = new URLSearchParams(location.search).get('room');

const isEmptyRoom = (cause: Cause | undefined): boolean =>
  cause?.kind === 'no-members-online' && cause.noSuchRoom === true;

/** Replaces the library's sentence while a group is opening; null to keep it. */
function ownSentence(cause: Cause | undefined): string | null {
  if (cause?.kind === 'loading') return 'Loading the latest data…';
  if (isEmptyRoom(cause))
    return 'Nobody is in this room. If others have used it, wait for one of them, and this page will continue.';
  if (cause?.kind !== 'no-members-online') return null;
  return cause.isLocalOnly
    ? 'This link only works in the browser that created it, because the site has no signaling server.'
    : 'Too few members are online. Ask them to open it, and this page will continue automatically.';
}

type OpenedGroup<State, Command, Result> = Group<State, Command, Result, Here>;

/**
 * Opens what the address names.
 * @param more `id` selects one of two groups under a room's name
 */
async function enter<State, Command, Result>(
  machine: MachineDefinition<State, Command, Result>,
  more: { readonly id?: GroupId } & Partial<OpeningProgress>,
  createsRoom = false,
): Promise<OpenedGroup<State, Command, Result>> {
  // Commands proposed offline are sent later, even after a reload.
  const options = { machine, presence: here, iceServers, outbox: true };
  const { hash } = location;
  const open = (): Promise<OpenedGroup<State, Command, Result>> => {
    if (room !== null) return openRoom({ ...options, ...signalingHere(), name: room, create: createsRoom, ...more });
    if (hasInvite(hash)) return joinGroup({ ...options, invite: inviteAt(hash), ...more });
    if (hash.startsWith(storedGroup))
      return openGroup({ ...options, id: hash.slice(storedGroup.length) as GroupId, ...more });
    return createGroup({ ...options, ...signalingHere() });
  };
  const group = await open();
  // Presence renames the user, also from a phone that she has just added.
  const { me } = group;
  if (me !== null) adoptUserName(group.users.list.find(({ id }) => id === me.id)?.name ?? '');
  group.presence.set({ name: userName(browserStorage), does: null, to: null });
  return group;
}

interface PageProps<State, Command, Result> {
  readonly kind: string;
  readonly machine: MachineDefinition<State, Command, Result>;
  readonly sync: SyncOptions<State, Command, Result>;
  readonly children: ReactNode;
}

/** Follows the address: also an invite that is pasted into an open tab. */
function Page<State, Command, Result>(props: PageProps<State, Command, Result>): ReactElement {
  const [visit, setVisit] = useState(0);
  useEffect(() => {
    const follow = (): void => setVisit((last) => last + 1);
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  const [createsRoom, setCreatesRoom] = useState(false);
  const { kind, machine } = props;
  return room === null && location.hash === '' ? (
    <OwnGroups kind={kind} machine={machine.name} />
  ) : (
    <ConfirmJoin key={visit} kind={kind}>
      <OpenedPage
        key={String(createsRoom)}
        {...props}
        createsRoom={createsRoom}
        createRoom={() => setCreatesRoom(true)}
      />
    </ConfirmJoin>
  );
}

interface OpenedPageProps<State, Command, Result> extends PageProps<State, Command, Result> {
  /** Whether the user has asked for a new group in an empty room. */
  readonly createsRoom: boolean;
  readonly createRoom: () => void;
}

function OpenedPage<State, Command, Result>({
  kind,
  machine,
  sync,
  children,
  createsRoom,
  createRoom,
}: OpenedPageProps<State, Command, Result>): ReactElement {
  const opened = useOpenGroup((progress) => enter(machine, progress, createsRoom), {});
  const [conflict, setConflict] = useState<RaftError | null>(null);
  const group = opened.status === 'open' ? opened.group : null;
  useEffect(() => group?.on('conflict', setConflict), [group]);
  const problem = opened.status === 'failed' ? opened.error : conflict;
  const groups = problem instanceof RaftError ? problem.groups : undefined;
  return (
    <>
      {groups && <SameName groups={groups} open={(id, signal) => enter(machine, { id, signal })} />}
      {group !== null && (
        <GroupProvider group={group}>
          <OpenGroup {...{ kind, sync, opened }}>{children}</OpenGroup>
        </GroupProvider>
      )}
      {opened.status === 'opening' && (
        <Notice
          kind={kind}
          title={`Waiting for this ${kind}`}
          cause={opened.cause}
          isPassing
          action={
            isEmptyRoom(opened.cause) && (
              <p>
                <button onClick={createRoom}>Create a new {kind} here</button>
              </p>
            )
          }
        >
          {ownSentence(opened.cause) ?? opened.waiting?.reason ?? 'One moment…'}
        </Notice>
      )}
      {opened.status === 'failed' && (
        <Notice kind={kind} title={`This ${kind} could not be opened`}>
          {explainFailure(opened.error)}
        </Notice>
      )}
    </>
  );
}

interface OpenGroupProps<State, Command, Result> extends Omit<PageProps<State, Command, Result>, 'machine'> {
  readonly opened: OpenGroupResult<State, Command, Result, Here>;
}

/** The application, and below it the sync status. Its tracker also upgrades a group of an earlier version. */
function OpenGroup<State, Command, Result>({
  kind,
  sync,
  opened,
  children,
}: OpenGroupProps<State, Command, Result>): ReactElement {
  const { state, show } = useSyncStatus(opened, { noun: kind, linkAddress: () => addressOfList, ...sync });
  const group = useGroup();
  // The invite changes together with the status.
  const invite = useConnection(() => group.invite);
  const isOnlyCopy = useConnection(({ copies }) => copies === 1);
  useEffect(() => {
    // So that a reload opens it again. The invite is another one after a user was removed.
    if (room === null) history.replaceState(null, '', invite);
  }, [invite]);
  const isBlocked = state === 'blocked';
  useEffect(() => (isBlocked ? undefined : keepPageHeight()), [isBlocked]);
  return (
    <>
      {isBlocked && (
        <header>
          <h1>This {kind} has stopped</h1>
          <a href={addressOfList}>Your {kind}s</a>
        </header>
      )}
      {/* It stays mounted, so that its fields keep their text. */}
      <div className="application" hidden={isBlocked}>
        {children}
      </div>
      <div ref={show} />
      {isOnlyCopy && !isBlocked && (
        <footer className="quiet">
          Only this browser has the latest changes. <button onClick={() => void saveCopy(group.id)}>Save a copy</button>
        </footer>
      )}
    </>
  );
}

/** Keeps the page from shrinking until the window is resized. A scrolled page would jump when a notice goes. */
function keepPageHeight(): () => void {
  const { body } = document;
  const release = (): void => void body.style.removeProperty('min-height');
  const observer = new ResizeObserver(() => (body.style.minHeight = getComputedStyle(body).height));
  observer.observe(body);
  addEventListener('resize', release);
  return () => {
    observer.disconnect();
    removeEventListener('resize', release);
    release();
  };
}

interface NoticeProps {
  readonly kind: string;
  readonly title: string;
  readonly isPassing?: boolean;
  readonly cause?: Cause | undefined;
  readonly action?: ReactNode;
  readonly children: ReactNode;
}

/** The view shown instead of a group that is not open. */
function Notice({ kind, title, isPassing = false, cause, action, children }: NoticeProps): ReactElement {
  return (
    <main className={`notice ${isPassing ? 'waiting' : ''}`}>
      <h1>{title}</h1>
      <p role="alert">{children}</p>
      <LoadingBar cause={cause} />
      {action}
      <a href={addressOfList}>Your {kind}s</a>
    </main>
  );
}

/** Saves what this browser has stored of the group as a file. `importStore` restores it. */
async function saveCopy(group: GroupId): Promise<void> {
  const store = (await inspectStorage()).find(({ record }) => record.group === group);
  if (store === undefined) return;
  const link = document.createElement('a');
  link.href = URL.createObjectURL(await exportStore(store.database, group));
  link.download = 'backup.flotilla';
  link.click();
  URL.revokeObjectURL(link.href);
}

/**
 * Shows an application once its group is open.
 * @param kind what users call one of its groups: `board`
 * @param sync options of the sync status, such as `describe`. Components write with `trackSync(group).submit`.
 */
export function showPage<State, Command, Result>(
  kind: string,
  machine: MachineDefinition<State, Command, Result>,
  content: ReactElement,
  sync: NoInfer<SyncOptions<State, Command, Result>> = {},
): void {
  const root = document.querySelector('#root');
  if (root === null) throw new Error('the page has no root');
  // A page in the back-forward cache has left its group. When it is shown again, open the group from storage.
  addEventListener('pageshow', (event) => {
    if (event.persisted) location.reload();
  });
  createTranslatableRoot(root).render(
    <StrictMode>
      <Page kind={kind} machine={machine} sync={sync}>
        {content}
      </Page>
    </StrictMode>,
  );
}
