/**
 * Shows that a removal, a change of role or leaving waits, and keeps its failure until its user dismisses it.
 *
 * A call is recorded before it is proposed, and its tab holds a lock until the outcome. A record is therefore
 * - waiting, while that lock is held, or an outbox has passed the operation to this tab;
 * - failed, once it has a reason;
 * - interrupted, if it has neither: it has timed out, or its page or group was closed, perhaps after it was sent.
 *
 * Only a user's click sends one again, because days may have passed. A record that does not wait is hidden while the
 * group is as it asks, and is deleted once a barrier has shown that this is no stale state.
 */
import { RaftError, refusedRoleOf } from '../../errors.ts';
import type { MemberCalls, MemberOperation } from '../../group/personal-links.ts';
import type { EndedInvite } from '../../group/users.ts';
import type { Part, SyncContext } from '../context.ts';
import type { MemberChange } from '../texts.ts';
import type { SyncNotice } from '../types.ts';
import type { InviteNotices } from './invite-notices.ts';
import { type MemberRecord, MemberRecords } from './member-records.ts';

/** Most calls end sooner. A notice for those would only make the page jump. */
const noticeDelayMs = 1000;

/** What this tab knows of a call: `new` and `slow` both wait, but only `slow` has a notice. */
type Progress = 'new' | 'slow' | 'ended';

const lockOf = ({ id }: MemberRecord): string => `flotilla.member-change.${id}`;

/** Follows a call past its timeout. */
const outcomeOf = (call: Promise<unknown>): Promise<unknown> =>
  call.catch((error: unknown) => (error instanceof RaftError ? (error.settled ?? call) : call));

export class MemberChanges implements Part {
  readonly #context: SyncContext;
  readonly #calls: MemberCalls;
  readonly #invites: InviteNotices;
  readonly #records: MemberRecords;
  /** By the id of a record. */
  readonly #progress = new Map<string, Progress>();
  #isChecking = false;

  constructor(context: SyncContext, calls: MemberCalls, invites: InviteNotices) {
    this.#context = context;
    this.#calls = calls;
    this.#invites = invites;
    this.#records = new MemberRecords(context);
    calls.onCall = (operation, call) => void this.#follow(operation, call);
  }

  async #follow(operation: MemberOperation, call: Promise<unknown>): Promise<void> {
    const context = this.#context;
    const { group, environment, options, signal } = context;
    // A stopped group may have been deleted, and must leave nothing behind.
    if (options.people === false || group.me === null || group.status().stopped !== null) return;
    const record = { id: environment.randomId(), by: group.me.id, operation };
    const lock = environment.lock(lockOf(record), Infinity);
    const unlock = (): void => void lock.then((release) => release?.());
    signal.addEventListener('abort', unlock);
    this.#records.put(record);
    this.#begin(record);
    context.changed();
    try {
      await outcomeOf(call);
      this.#records.delete(record);
    } catch (error) {
      this.#failed(record, error);
    }
    this.#end(record);
    signal.removeEventListener('abort', unlock);
    unlock();
  }

  #failed(record: MemberRecord, error: unknown): void {
    const { texts } = this.#context;
    const code = error instanceof RaftError ? error.code : null;
    // The application has withdrawn the call, or its user is out of the group.
    if (code === 'ABORTED' || code === 'REMOVED') {
      this.#records.delete(record);
      return;
    }
    // The sentence of a timeout describes the connection, and would soon be untrue.
    if (code === 'CLOSED' || code === 'TIMEOUT') return;
    // That of a role's refusal names the owners, whom an erasure could not delete from the record.
    const role = refusedRoleOf(error);
    this.#records.fail(record, role === null ? texts.error(error) : texts.roleForbids(role));
  }

  #begin({ id }: MemberRecord): void {
    this.#progress.set(id, 'new');
    this.#context.environment.clock.after(noticeDelayMs, () => {
      if (this.#progress.get(id) !== 'new') return;
      this.#progress.set(id, 'slow');
      this.#context.changed();
    });
  }

  #end({ id }: MemberRecord): void {
    this.#progress.set(id, 'ended');
    this.#context.changed();
  }

  reconcile(): void {
    const { group, environment, signal } = this.#context;
    const records = this.#records.list();
    for (const record of records.filter(({ id, reason }) => reason === undefined && !this.#progress.has(id))) {
      this.#begin(record);
      void environment.lock(lockOf(record), signal).then((release) => {
        release?.();
        this.#end(record);
      });
    }
    const obsolete = records.filter((record) => this.#isObsolete(record));
    if (obsolete.length > 0 && !this.#isChecking && group.status().quorum.reached) void this.#deleteObsolete(obsolete);
  }

  async #deleteObsolete(records: readonly MemberRecord[]): Promise<void> {
    this.#isChecking = true;
    try {
      await this.#context.group.barrier({ timeoutMs: Infinity });
      for (const record of records) if (this.#isObsolete(record)) this.#records.delete(record);
      this.#isChecking = false;
    } catch {
      // The group has stopped or halted, and the next page checks again.
    }
  }

  #isWaiting({ id, reason, operation }: MemberRecord): boolean {
    return reason === undefined && (this.#progress.get(id) !== 'ended' || this.#calls.isProposed(operation));
  }

  #isObsolete(record: MemberRecord): boolean {
    return !this.#isWaiting(record) && this.#calls.isInEffect(record.operation);
  }

  #shown(): MemberRecord[] {
    if (this.#context.options.people === false) return [];
    return this.#records.list().filter((record) => !this.#isObsolete(record));
  }

  counts(): Readonly<Record<'waiting' | 'failed', number>> {
    const shown = this.#shown();
    const waiting = shown.filter((record) => this.#isWaiting(record)).length;
    return { waiting, failed: shown.length - waiting };
  }

  notices(): SyncNotice[] {
    const context = this.#context;
    const { texts } = context;
    return this.#shown().flatMap((record): SyncNotice[] => {
      const id = `member-change ${record.id}`;
      const change = this.#describe(record);
      if (this.#isWaiting(record)) {
        const isNew = (this.#progress.get(record.id) ?? 'new') === 'new';
        return isNew ? [] : [{ id, kind: 'people', text: texts.memberChangeWaits(change), actions: [] }];
      }
      const actions = [
        context.action(texts.retryMemberChange, () => this.#retry(record.operation)),
        context.action(texts.dismiss, () => this.#records.delete(record)),
      ];
      return [{ id, kind: 'error', text: texts.memberChangeFailed(change, record.reason ?? null), actions }];
    });
  }

  #describe({ operation, by }: MemberRecord): MemberChange {
    const user = this.#context.group.users.list.find(({ id, devices }) =>
      operation.kind === 'remove-device' ? devices.includes(operation.device) : id === operation.user,
    );
    return { kind: operation.kind, name: user?.name ?? '', isOwn: user?.id === by };
  }

  /** The new call replaces the record, and so reports its own failure. */
  #retry(operation: MemberOperation): void {
    const showNewLinks = (ended: readonly EndedInvite[]): void => {
      this.#invites.ended(ended);
      this.#context.changed();
    };
    this.#call(operation).then(showNewLinks, () => undefined);
  }

  #call(operation: MemberOperation): Promise<readonly EndedInvite[]> {
    const { users } = this.#context.group;
    const options = { timeoutMs: Infinity };
    if (operation.kind === 'role') return users.setRole(operation.user, operation.role, options);
    if (operation.kind === 'remove') return users.remove(operation.user, options);
    return users.removeDevice(operation.device, options);
  }
}
