/**
 * `POST /g/NAME/join` at the owner of a namespace: admits a page's device to the backend's group, as the user that
 * `authorize` has returned. The server's log-only member proposes the operation, so this needs no application code.
 */
import { exclusionOf } from '../../core/configuration.ts';
import { toBase64Url } from '../../encoding/base64url.ts';
import { RaftError } from '../../errors.ts';
import { proposeAccounts, tableOf } from '../../features/access-control/member/access-policy.ts';
import { noInviteKey, readOnlyLinkKeys } from '../../features/access-control/keys/invite-key.ts';
import { encodeOperation, isUserId, isRole, type Operation } from '../../features/access-control/table/operations.ts';
import type { AccessTable } from '../../features/access-control/table/access-table.ts';
import {
  type JoinAnswer,
  type OpenedJoinRequest,
  openJoinRequest,
} from '../../features/server-client/join-messages.ts';
import type { GroupReplica } from '../../host/group-replica.ts';
import { deriveCredentials } from '../../identity/derived-keys.ts';
import type { GroupId, InviteId, PersonId } from '../../ids.ts';
import { defaultMemberOptions } from '../../member/member-options.ts';
import { refusalPhrases } from '../../transport/refusal-phrases.ts';
import { storedName } from '../hosting/connections/account-links.ts';
import type { LogOnlyGroup } from '../hosting/groups/leadership.ts';
import type { ServerDeps } from '../hosting/groups/server-deps.ts';
import type { Account } from './account.ts';
import { invalidRequest, type PageRequest, type PageResponse, refusal } from './page-requests.ts';
import { meetExpiredGroup, reportIfReplaced } from './returning-browser.ts';

/** How long each step may take on fast links. The page repeats a request that has timed out. */
const minStepMs = 4000;
const switchRetryMs = 1000;

const ordinaryRoom: PageResponse = { status: 204 };
/** The page then opens its stored group, and registers it. */
const useStoredGroup = refusal(503, 'unavailable', 'the server lacks the group that this browser has stored');
const removedUser = refusal(403, 'removed', 'this user was removed from the group');

/** A backend's group, with everything applied that was committed before it was loaded. */
interface CurrentGroup {
  readonly group: LogOnlyGroup;
  readonly replica: GroupReplica;
  /** Null without access control. */
  readonly table: AccessTable | null;
}

export async function join(deps: ServerDeps, name: string, { visitor, body }: PageRequest): Promise<PageResponse> {
  const { account = null } = visitor;
  const { index, groups, key } = deps;
  if (account === null) return ordinaryRoom;
  const request = await openJoinRequest(key, name, body).catch(() => null);
  if (request === null)
    return invalidRequest(`the request was ${refusalPhrases.otherKey}: check the key in the server's address`);
  const { user, role } = account;
  if (!isUserId(user) || !isRole(role)) {
    const rule = 'the user id must be well-formed Unicode, and the role at most 40 printable ASCII characters';
    return refusal(403, 'not-allowed', `\`authorize\` has returned an invalid account: ${rule}`);
  }
  if (request.openAs !== null && request.openAs !== user)
    return refusal(409, 'other-user', 'another user has signed in');
  const visit = await meetExpiredGroup(deps, { user, role }, request);
  if (visit !== null) return visit === 'removed' ? removedUser : useStoredGroup;
  if (index.isFreeForBackend) {
    return refusal(409, 'no-group', `the namespace "${name}" has no group yet: the backend must call \`open\` first`);
  }
  const id = index.backendGroup;
  if (id === null) {
    // This browser has signed in to the namespace before, so an ordinary room would be its second group.
    const isRecordLost = request.member !== null && index.tombstones.all.size === 0;
    return isRecordLost ? useStoredGroup : ordinaryRoom;
  }
  deps.connections.supersede(account);
  let response = ordinaryRoom;
  await groups.whileLoaded(id, 'request', async () => {
    response = await admit(deps, id, { ...account, user }, request).catch((error: unknown) => {
      if (!(error instanceof RaftError)) throw error;
      if (error.code === 'NOT_ALLOWED') return refusal(403, 'not-allowed', error.message);
      return refusal(503, 'unavailable', 'the group cannot admit users at the moment');
    });
  });
  return response;
}

async function admit(
  deps: ServerDeps,
  id: GroupId,
  { user, role, name = '' }: Account & { readonly user: PersonId },
  request: OpenedJoinRequest,
): Promise<PageResponse> {
  const { device, member, openAs, encrypt } = request;
  // Without a quorum, the steps below time out. The recovery still needs this device's log (P26).
  (await deps.groups.load(id))?.recovery.authorized(device, { user, role }, member !== null || openAs !== null);
  const current = await load(deps, id);
  const { replica, table } = current;
  const { access } = replica.record;
  let grant: Pick<JoinAnswer, 'access' | 'key'> & Partial<JoinAnswer>;
  if (table === null) {
    grant = { access: role === 'reader' ? (await deriveCredentials(id, access)).readOnlyAccess : access };
  } else {
    await switchToAccounts(deps, current);
    const isRemoved = (): boolean => (table.account(user)?.removedAt ?? null) !== null;
    if (isRemoved()) return removedUser;
    // An open page keeps its device as it is, unless a rollback or recovery has lost its admission.
    const isUnknown = table.device(device) === null && !table.wasRemoved(device);
    const mustDiscard = member !== null && table.wasRemoved(device) && !table.wasEvicted(device, user);
    const signIn = {
      kind: 'sign-in',
      user,
      role,
      name: storedName(name),
      device: (openAs === null && !mustDiscard) || isUnknown ? device : null,
    } as const;
    try {
      if (table.checkSignIn(signIn)) await act(current, signIn);
    } catch (error) {
      // A removal can precede the sign-in in the log.
      if (isRemoved()) return removedUser;
      throw error;
    }
    // The secret only locates the members. The table admits the device, so the page needs no valid invite.
    grant = { access, key: noInviteKey, mustDiscard };
  }
  const isMemberRemoved = member !== null && exclusionOf(replica.member.configuration, member) === 'removed';
  const isReplaced = reportIfReplaced(deps, request);
  return { status: 200, json: { sealed: await encrypt({ group: id, user, isMemberRemoved, isReplaced, ...grant }) } };
}

/**
 * Enables accounts in a backend's group. Does nothing if it has them, or has no access control.
 * @throws RaftError NOT_ALLOWED, TIMEOUT, or the error that has stopped the group
 */
export function enableAccounts(deps: ServerDeps, id: GroupId): Promise<void> {
  return deps.groups.whileLoaded(id, 'request', async () => switchToAccounts(deps, await load(deps, id)));
}

async function load({ groups, host }: ServerDeps, id: GroupId): Promise<CurrentGroup> {
  const hosted = await groups.load(id);
  await hosted?.group.barrier({ timeoutMs: stepMs(host.replicaOf(id)) });
  const replica = host.replicaOf(id);
  if (hosted === null || replica === null || replica.member.isEmpty) {
    throw new RaftError('TIMEOUT', 'the server cannot load the group; its log has the reason');
  }
  const table = tableOf(replica.member);
  return { group: hosted.group, replica, table: table?.isEnabled === true ? table : null };
}

/** Returns how long a step may take. It awaits a voter, so it grows with the round-trip time to that voter (E21). */
function stepMs(replica: GroupReplica | null): number {
  const ticks = replica?.member.components.raft.baselineTicks ?? 0;
  return Math.max(minStepMs, ticks * defaultMemberOptions.tickMs);
}

const act = ({ group, replica }: CurrentGroup, operation: Operation): Promise<unknown> =>
  group.control.proposing.proposeSystem(encodeOperation(operation), { timeoutMs: stepMs(replica) });

async function switchToAccounts({ clock, host }: ServerDeps, { group, replica, table }: CurrentGroup): Promise<void> {
  if (table === null) return;
  const self = table.authorOf(host.id);
  if (self?.role !== 'owner' || (table.backend ?? self.id) !== self.id || table.user(self.id)?.cameBy !== null) {
    throw new RaftError('NOT_ALLOWED', 'the backend is not an owner of this group, so it cannot admit accounts');
  }
  const isEnabled = (): boolean => table.backend !== null;
  if (isEnabled()) return;
  // A group that got access control by an upgrade has invites that follow from its secret, which every account learns.
  const credentials = await deriveCredentials(group.id, replica.record.access);
  for (const key of [credentials.writerPublicKey, (await readOnlyLinkKeys(credentials)).publicKey]) {
    const invite = table.invite(toBase64Url(key) as InviteId);
    if (invite?.endedBy === null) await act({ group, replica, table }, { kind: 'revoke', invite: invite.id });
  }
  const deadline = clock.now() + stepMs(replica);
  const leftMs = (): number => deadline - clock.now();
  const isLeader = (): boolean => replica.member.role === 'leader';
  while (!isEnabled()) {
    if (leftMs() <= 0) throw new RaftError('TIMEOUT', 'the server must lead the group to enable accounts');
    if (isLeader()) {
      proposeAccounts(replica.member, clock.wallTime());
      await until(group, isEnabled, Math.min(switchRetryMs, leftMs()));
    } else {
      await until(group, () => isEnabled() || isLeader(), leftMs());
    }
  }
}

/** Resolves when a change of the group makes a condition hold, or after `timeoutMs`. Rejects if the group stops. */
function until({ control }: LogOnlyGroup, holds: () => boolean, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const stopTimer = control.clock.after(Math.ceil(timeoutMs), () => {
      stopWaiting();
      resolve();
    });
    const stopWaiting = control.calls.when(holds, (error) => {
      stopTimer();
      if (error === null) resolve();
      else reject(error);
    });
  });
}
