/**
 * A sign-out's part for the groups that no tab has open. It takes their locks, as a primary tab would, and runs a
 * `Farewell` for each, on connections of its own.
 */
import { pause } from '../clock.ts';
import { configurationIn, membersOf } from '../core/configuration.ts';
import { pageCode } from '../features/page-features.ts';
import { watermarkRules } from '../features/recovery/clone-detection.ts';
import { Farewell } from '../host/farewell.ts';
import { memberIdentity } from '../host/group-identity.ts';
import type { StoreLock } from '../host/platform.ts';
import type { Loss } from '../host/signing-out.ts';
import type { StoredCopy } from '../host/stored-copy.ts';
import { isFormerMember, lacksWitness } from '../host/stored-loss.ts';
import { cloneRules } from '../identity/cloned-store.ts';
import { loadSeedWorkaround, randomBytes } from '../identity/crypto.ts';
import { deriveCredentials } from '../identity/derived-keys.ts';
import { hostSigner, makeIdentity } from '../identity/host-keys.ts';
import type { GroupId } from '../ids.ts';
import { type Database, type GroupRecord, storeOf } from '../storage/database.ts';
import { systemClock } from '../system-clock.ts';
import type { Connector, GroupEntry, PeerLink } from '../transport/transport.ts';
import type { IceServersOption } from '../transport/webrtc/ice-servers.ts';
import { PageConnector } from './page-connector.ts';
import { isRelayOnly } from './relay-only.ts';
import { nameOf, requestLock } from './web-locks.ts';

const pollMs = 50;
/** How long a group that has just been closed may keep its lock for its last writes. */
const closingMs = 300;

export interface LockableCopy {
  readonly database: Database;
  /** The lock of the one tab that uses this database; null if tabs share it, and lock each group. */
  readonly lock: string | null;
  readonly copy: StoredCopy;
}

interface Announcement extends LockableCopy {
  readonly record: GroupRecord;
  readonly farewell: Farewell;
  readonly connector: Connector;
}

const lockNameOf = ({ lock, copy }: LockableCopy): string => lock ?? nameOf(copy.group);

/** Returns whether anybody could be told. Only a signed-in page reaches an account's server, which needs no notice. */
function hasAudience(record: GroupRecord): boolean {
  const { signaling, account, origin, seen = {} } = record;
  return signaling !== null && account === undefined && origin === undefined && Object.keys(seen).length > 0;
}

export class ClosedGroups {
  readonly #locks: LockManager | null;
  readonly #iceServers: IceServersOption | undefined;
  readonly #held = new Map<string, StoreLock>();
  /** The copies whose lock a tab has. */
  #open: LockableCopy[] = [];
  #announcements: Announcement[] = [];

  constructor(locks: LockManager | null, iceServers?: IceServersOption) {
    this.#locks = locks;
    this.#iceServers = iceServers;
  }

  /**
   * Announces the sign-out in those of `copies` that are closed, and waits until the members online have confirmed.
   * @param waitsForLocks whether to wait for groups that are closing, because no call of `losses` follows
   */
  async announce(copies: readonly LockableCopy[], waitsForLocks: boolean, signal?: AbortSignal): Promise<void> {
    const records = await Promise.all(copies.map(({ database, copy }) => database.group(copy.group).catch(() => null)));
    this.#open = copies.filter((_, i) => records[i] && hasAudience(records[i]));
    await this.#startClosed();
    if (waitsForLocks && this.#open.length > 0) {
      await pause(systemClock, closingMs);
      await this.#startClosed();
    }
    while (!this.isSettled && signal?.aborted !== true) await pause(systemClock, pollMs);
  }

  get isSettled(): boolean {
    return this.#announcements.every(({ farewell }) => farewell.isSettled);
  }

  /** Returns the groups for which no peer with all commands has confirmed. Also covers those that have closed since. */
  async losses(): Promise<Loss[]> {
    await this.#startClosed();
    const losses: Loss[] = [];
    for (const { database, record, farewell } of this.#announcements) {
      await farewell.stored();
      const isUnconfirmed = await lacksWitness(database, { ...record, ...farewell.known }, farewell.confirmed);
      if (isUnconfirmed) losses.push({ code: 'ONLY_COPY', group: record.group });
    }
    return losses;
  }

  async #startClosed(): Promise<void> {
    const open: LockableCopy[] = [];
    const closed: LockableCopy[] = [];
    for (const each of this.#open) ((await this.#take(lockNameOf(each))) ? closed : open).push(each);
    this.#open = open;
    // Without an announcement, the stored sightings are too old to count, so a failure here loses nothing.
    await Promise.allSettled(closed.map((each) => this.#start(each)));
  }

  async #take(name: string): Promise<boolean> {
    if (this.#held.has(name)) return true;
    const lock = this.#locks && (await requestLock(this.#locks, name, { ifAvailable: true }, () => () => undefined));
    if (lock === null) return false;
    this.#held.set(name, lock);
    // The tab that has taken the lock over runs the member under a later incarnation, which cancels the notice.
    lock.whenLost(() => {
      const lost = this.#announcements.filter((each) => lockNameOf(each) === name);
      this.#announcements = this.#announcements.filter((each) => !lost.includes(each));
      for (const { connector } of lost) connector.close();
    });
    return true;
  }

  async #start(lockable: LockableCopy): Promise<void> {
    const { database, copy } = lockable;
    await database.flush?.();
    const record = await database.group(copy.group);
    const state = record && (await database.wholeLog?.(storeOf(record)))?.state;
    if (!record || !state) return;
    const configuration = configurationIn(state);
    if (isFormerMember(record, configuration) || membersOf(configuration).every((id) => id === record.member)) return;

    const { group, member, signaling, access, generation = [], openings: before = [] } = record;
    const reached = Math.max(state.entries.at(-1)?.index ?? state.hardState.commit, before.at(-1)?.commit ?? 0);
    const openings = cloneRules.withOpening(before, reached, Date.now(), randomBytes(1)[0] ?? 0);
    const point = { mark: openings.at(-1)?.mark ?? 0, commit: reached };
    await database.updateGroup(group, { openings });

    await loadSeedWorkaround();
    const owner = await hostSigner(await memberIdentity(database, record));
    const identity = await hostSigner(await makeIdentity());
    const roles = record.keys && (await pageCode.accessControl());
    const entry: GroupEntry = {
      credentials: await deriveCredentials(group, access),
      signalingUrl: signaling,
      member,
      // As a halted tab does, so that no upgrade counts on this member.
      machineVersion: 0,
      isReturning: true,
      generation,
      watermark: () => point,
      findExclusion: () => null,
      ...(await roles?.farewellAdmission({ record, configuration, browser: owner, linkHost: identity.id })),
    };
    const farewell = new Farewell({
      clock: systemClock,
      database,
      record,
      configuration,
      incarnation: point.mark,
      isPast: (known) => watermarkRules.isPast(openings, reached, known),
    });
    const connector = this.#pageConnector().connect(
      systemClock,
      (link, frame) => deliver(farewell, group, link, frame),
      { identity, owner },
    );
    connector.join(entry, farewell);
    this.#announcements.push({ ...lockable, record, farewell, connector });
  }

  #pageConnector(): PageConnector {
    const iceTransportPolicy = isRelayOnly() ? 'relay' : 'all';
    const options = {
      iceServers: this.#iceServers,
      iceTransportPolicy,
      tabLinks: true,
      webrtc: 'simple-peer',
    } as const;
    return new PageConnector(options, this.#locks);
  }

  /** Announces the deletion, and frees the locks for it. */
  complete(isEverything: boolean): Promise<void> {
    return this.#end(({ farewell, copy }) => farewell.complete(isEverything || copy.renewsKey));
  }

  /** Withdraws the announcements. It does nothing after `complete`. */
  cancel(): Promise<void> {
    return this.#end(({ farewell }) => farewell.cancel());
  }

  async #end(tell: (announcement: Announcement) => void): Promise<void> {
    const announcements = this.#announcements.splice(0);
    this.#open = [];
    for (const announcement of announcements) {
      tell(announcement);
      announcement.connector.close();
    }
    await Promise.all(announcements.map(({ farewell }) => farewell.stored()));
    for (const lock of this.#held.values()) lock.release();
    this.#held.clear();
  }
}

function deliver(farewell: Farewell, group: GroupId, link: PeerLink, frame: Uint8Array): void {
  try {
    const addressed = link.decode(frame);
    if (addressed?.group === group) farewell.received(link, addressed.message);
  } catch {
    link.close({ reason: 'refused', detail: 'an invalid frame' });
  }
}
