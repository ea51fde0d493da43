/**
 * Checks S24: in an access-controlled group, no user has a permission that was not granted, or lacks one that was. The
 * expected permissions are derived from users' actions and the invites and secrets that they know, independently of the
 * rules in `AccessTable`.
 */
import type { Index } from '../../../src/core/types.ts';
import type { HostId, InviteId, PersonId } from '../../../src/ids.ts';
import type { Operation, SecretName } from '../../../src/features/access-control/table/operations.ts';
import type { Author, Role } from '../../../src/machine/author.ts';
import type { Invite } from '../../../src/group/users.ts';
import type { Moment } from '../../../src/machine/apply/command-policy.ts';
import type { UserRecord } from '../../../src/features/access-control/table/records.ts';
import type { AccessTable } from '../../../src/features/access-control/table/access-table.ts';

/** A command in an access-controlled group, with its claimed author (`by`) and its actual signer. */
export interface SignedAction {
  readonly by: HostId;
  readonly signer: HostId;
  /** The last log index at the time the command's session was opened. */
  readonly opened: Index;
  readonly act: Operation | 'write';
  readonly at: Moment;
}

export interface AccessJudgeInit {
  readonly wrong: (what: string) => void;
  /** Returns the human who really uses a device, which may differ from the user that the group has recorded. */
  readonly humanOf: (device: HostId) => string;
  /** Devices that know the group secret from before access control was enabled. */
  readonly guests: readonly HostId[];
  /** How long all owners must be inactive before another user may take over, in milliseconds of group time. */
  readonly silentMs: number;
}

interface Link extends Invite {
  readonly made: Index;
  joined: readonly Index[];
}

/** A demotion or removal that another user imposed on one of a human's devices. */
interface Demotion {
  readonly human: string;
  /** The user that the device belongs to afterwards; null if the device was removed. */
  readonly user: PersonId | null;
  readonly at: Index;
  readonly left: Role | null;
}

/** The relevant state of the `AccessTable` before a command. */
interface Before {
  readonly author: Author | null;
  readonly mayDo: boolean;
  readonly users: readonly UserRecord[];
  readonly roles: ReadonlyMap<HostId, Role | null>;
}

const rank = (role: Role | null): number => (role === null ? 0 : role === 'owner' ? 3 : role === 'reader' ? 1 : 2);
const isWriter = (role: Role | null): boolean => rank(role) > 1 && role !== 'server';

export class AccessJudge {
  readonly #init: AccessJudgeInit;
  readonly #devices: Set<HostId>;
  readonly #links = new Map<InviteId, Link>();
  /** The devices that know each group secret. */
  readonly #holders = new Map<SecretName | 'first', Set<HostId>>();
  /** The log index and time of each user's actions, in order. */
  readonly #acted = new Map<PersonId, Pick<Moment, 'index' | 'time'>[]>();
  /** For each device, the log index of the command that last admitted it. */
  readonly #admittedAt = new Map<HostId, Index>();
  /** The log index at which each former user left or was removed. */
  readonly #gone = new Map<PersonId, Index>();
  /**
   * Demotions and removals imposed by other users. An invite created before one must not grant more than the role
   * `left`.
   */
  #demotions: readonly Demotion[] = [];

  constructor(init: AccessJudgeInit) {
    this.#init = init;
    this.#devices = new Set(init.guests);
    this.#holders.set('first', new Set(init.guests));
  }

  /**
   * Call this before `table` applies the command. Then call the returned function with whether the command succeeded.
   */
  watch(table: AccessTable, action: SignedAction): (isDone: boolean) => void {
    for (const device of devicesIn(action.act)) this.#devices.add(device);
    const author = table.authorOf(action.by);
    const mayDo = author !== null && (author.role === 'owner' || mayAnybody(action.act, author, table));
    const roles = action.act === 'write' ? [] : [...this.#devices].map((id) => [id, roleIn(table, id)] as const);
    const before = { author, mayDo, users: action.act === 'write' ? [] : table.users, roles: new Map(roles) };
    return (isDone) => this.#judge(table, action, before, isDone);
  }

  /** Discards everything recorded after the log index `last`, because a forced recovery has dropped those entries. */
  rewind(last: Index): void {
    const isKept = ({ index }: { readonly index: Index }): boolean => index <= last;
    for (const [user, moments] of this.#acted) this.#acted.set(user, moments.filter(isKept));
    for (const [user, at] of this.#gone) if (at > last) this.#gone.delete(user);
    for (const link of this.#links.values()) link.joined = link.joined.filter((at) => at <= last);
    // Removals lost in the recovery are reported to the owner, who must repeat them.
    this.#demotions = this.#demotions.filter(({ at }) => at <= last);
    this.#admittedAt.clear();
  }

  #judge(table: AccessTable, action: SignedAction, before: Before, isDone: boolean): void {
    const { by, signer, opened, act, at } = action;
    const { wrong } = this.#init;
    const { author, mayDo } = before;
    const isOfNow = opened >= (this.#admittedAt.get(by) ?? 0);
    const isFirst = act !== 'write' && act.kind === 'begin' && before.users.length === 0;
    if (isDone && signer !== by) wrong(`${signer} signed an accepted command in the name of ${by}`);
    if (isDone && !isOfNow) wrong(`a command from before ${by} was admitted took effect`);
    if (act === 'write') {
      const mayWrite = isWriter(author?.role ?? null) && signer === by && isOfNow;
      if (isDone !== mayWrite) wrong(`${by} may ${mayWrite ? '' : 'not '}write, but the table decided the opposite`);
    } else if (isDone) {
      if (!mayDo && !isFirst) wrong(`${by} did "${act.kind}" without permission`);
      if (act.kind === 'begin' && !isFirst) wrong('access control was enabled a second time');
      if (act.kind === 'take-over') this.#judgeTakeOver(by, before.users, at);
      if (act.kind === 'join') this.#judgeJoin(table, act, at);
      this.#remember(table, action, before);
    }
    if (!table.users.some(({ role }) => role === 'owner')) wrong('the group has no owner');
    // `join` and `secret` are automatic, so they do not count as user activity.
    const isOwnDoing = act === 'write' || (act.kind !== 'join' && act.kind !== 'secret');
    if (isDone && isOwnDoing && author !== null) this.#acts(author.id, at);
    this.#checkSecret(table);
  }

  #acts(user: PersonId, { index, time }: Moment): void {
    const moments = this.#acted.get(user) ?? [];
    moments.push({ index, time });
    this.#acted.set(user, moments);
  }

  #judgeTakeOver(by: HostId, users: readonly UserRecord[], { time }: Moment): void {
    const { silentMs, wrong } = this.#init;
    const isThere = ({ id, role }: UserRecord): boolean =>
      role === 'owner' && time - (this.#acted.get(id)?.at(-1)?.time ?? 0) < silentMs;
    if (users.some(isThere)) wrong(`${by} took over from an active owner`);
  }

  #judgeJoin(table: AccessTable, { invite, device }: Extract<Operation, { kind: 'join' }>, at: Moment): void {
    const { wrong, humanOf } = this.#init;
    const link = this.#links.get(invite);
    if (link === undefined) {
      wrong(`${device} joined with an unknown invite`);
      return;
    }
    link.joined = [...link.joined, at.index];
    if (link.joined.length > (link.uses ?? Infinity)) wrong(`invite ${invite} exceeded its use limit`);
    if (at.time >= (link.until ?? Infinity)) wrong(`invite ${invite} was accepted after it expired`);
    const { id, role } = table.authorOf(device) ?? { id: null, role: null };
    if (link.isForDevice && id !== link.by)
      wrong(`${device} was not assigned to the user who created its device invite`);
    if (id !== null && this.#gone.has(id)) wrong(`${device} rejoined as a removed user`);
    const human = humanOf(device);
    // A device invite grants its creator's current role. If that user was promoted again, so was the demoted device.
    const isUndone = ({ user }: Demotion): boolean => link.isForDevice && user !== null && user === id;
    const isEvaded = (one: Demotion): boolean => link.made < one.at && rank(role) > rank(one.left) && !isUndone(one);
    if (this.#demotions.some((one) => one.human === human && isEvaded(one))) {
      wrong(`${human} was demoted or removed, but became ${role} with an earlier invite`);
    }
  }

  /** Records the demotions, removals, new invites and secret holders that result from a command. */
  #remember(table: AccessTable, { by, act, at: { index } }: SignedAction, { author, users, roles }: Before): void {
    if (act === 'write') return;
    const { humanOf } = this.#init;
    // A user who leaves removes all of their devices. That is not a demotion of the humans who use those devices.
    const isLeaving = act.kind === 'remove' && act.user === author?.id;
    const made = table.invites.filter(({ id }) => !this.#links.has(id));
    for (const link of made) this.#links.set(link.id, { ...link, made: index, joined: [] });
    for (const [device, was] of roles) {
      const left = roleIn(table, device);
      if (was === null && left !== null) this.#admittedAt.set(device, index);
      const human = humanOf(device);
      const user = table.authorOf(device)?.id ?? null;
      if (rank(left) < rank(was) && human !== humanOf(by) && !isLeaving)
        this.#demotions = [...this.#demotions, { human, user, at: index, left }];
    }
    for (const { id } of users) if (table.user(id) === null) this.#gone.set(id, index);
    const secret = table.secrets.at(-1) ?? 'first';
    const holders = this.#holders.get(secret) ?? new Set();
    this.#holders.set(secret, holders);
    for (const device of this.#devices) if (roleIn(table, device) !== null) holders.add(device);
  }

  #checkSecret(table: AccessTable): void {
    if (table.isSecretDue) return;
    const holders = this.#holders.get(table.secrets.at(-1) ?? 'first') ?? [];
    const former = [...holders].find((device) => roleIn(table, device) === null);
    if (former !== undefined) this.#init.wrong(`${former} is not in the group, but knows its current secret`);
  }
}

const roleIn = (table: AccessTable, device: HostId): Role | null => table.authorOf(device)?.role ?? null;

function devicesIn(act: SignedAction['act']): readonly HostId[] {
  if (act === 'write') return [];
  if (act.kind === 'begin') return act.users.map(({ device }) => device);
  return act.kind === 'join' ? [act.device] : [];
}

/** Returns whether `author` may perform `act` without being an owner. */
function mayAnybody(act: SignedAction['act'], author: Author, table: AccessTable): boolean {
  if (act === 'write') return true;
  if (act.kind === 'remove') return act.user === author.id;
  if (act.kind === 'remove-device') return table.device(act.device)?.user === author.id;
  if (act.kind === 'invite') return act.invite.isForDevice;
  if (act.kind === 'revoke') return table.invite(act.invite)?.by === author.id;
  return ['join', 'name', 'secret'].includes(act.kind) || (act.kind === 'take-over' && isWriter(author.role));
}
