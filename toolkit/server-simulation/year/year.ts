/**
 * Simulates a year in the life of a group from a seed, with real hosts in virtual time. Users join by room name and by
 * invite, clone laptops, restore backups and leave permanently, and a new build is deployed every week.
 *
 * Throughout, connected pages that report being writable must show the same state. At the end, all users must be in one
 * group, and each acknowledged command must be present, reported to a user as lost, or lost with its only disk.
 */
import { type Random, seededRandom } from '../../../src/core/random.ts';
import { toBase64Url } from '../../../src/encoding/base64url.ts';
import { RaftError, type RaftErrorCode } from '../../../src/errors.ts';
import { fullAccess } from '../../../src/identity/derived-keys.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import type { RoomKey } from '../../../src/identity/group-room.ts';
import type { GroupId, HostId } from '../../../src/ids.ts';
import { VirtualClock } from '../../world/virtual-clock.ts';
import { isCryptographyPending } from '../../testing/virtual/cryptography.ts';
import { VirtualNetwork } from '../../testing/virtual/network.ts';
import { copyOf, type VirtualStores } from '../../testing/virtual/virtual-database.ts';
import { areEqual, type Build, compile, type Source } from './builds.ts';
import { DuplicateGroups } from './duplicate-groups.ts';
import type { HostMutant } from '../host-mutants.ts';
import { commandsOn, type JoinMethod, Laptop, type Surroundings } from './laptop.ts';

export interface YearOptions {
  readonly seed: number;
  /** A mutant that disables one rule. */
  readonly mutant?: HostMutant | undefined;
  /** The number of simulated weeks. Default: 52. */
  readonly weeks?: number;
  /** Receives one log line per event. */
  readonly narrator?: (line: string) => void;
}

/** The number of occurrences of each kind of event. */
export type YearReport = Readonly<Record<string, number>>;

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const stepMs = 25;

/** The deadline, in milliseconds, for connected pages to converge after the last command. */
const agreedMs = 60_000;

/** How long a user who cannot write waits before asking all other users to come online, in milliseconds. */
const leaderWaitMs = 10_000;

/** The error codes to which a user responds by reloading the page. */
const reloaded: readonly RaftErrorCode[] = ['RECOVERED', 'DIVERGED', 'UPGRADE_REQUIRED', 'ROOM_CONFLICT'];

/**
 * Simulates the year, and returns its event counts.
 * @throws Error that describes the failed check and the state of every laptop
 */
export async function playYear({ seed, weeks = 52, mutant, narrator }: YearOptions): Promise<YearReport> {
  const { keys } = await makeIdentity();
  const year = new Year(seed, keys, narrator);
  const takeOut = mutant?.plant();
  try {
    await year.begin();
    for (let week = 1; week <= weeks; week++) await year.pass(week);
    return await year.end();
  } finally {
    await year.close();
    takeOut?.();
  }
}

class Year implements Surroundings {
  readonly clock: VirtualClock = new VirtualClock();
  readonly network: VirtualNetwork;
  readonly keys: CryptoKeyPair;
  readonly room: RoomKey = {
    id: toBase64Url(new Uint8Array(16).fill(1)) as GroupId,
    access: fullAccess(new Uint8Array(32)),
  };
  invite: string | null = null;
  group: GroupId | null = null;
  #source: Source = [0];
  build: Build = compile(this.#source);
  /** The laptops that are in use. */
  readonly #laptops: Laptop[] = [];
  readonly #random: Random;
  readonly #narrator: (line: string) => void;
  readonly #counts = new Map<string, number>();
  #hosts = 0;
  #bought = 0;
  #written = 0;
  readonly #acknowledged = new Set<string>();
  /** The commands that were reported to a user as lost. */
  readonly #reportedLost = new Set<string>();
  /** The commands whose only copy was on a disk that was discarded or overwritten with a backup. */
  readonly #lostWithDisk = new Set<string>();
  /** The laptops whose page must be reloaded. */
  readonly #toReload = new Set<Laptop>();
  /** This week's newcomers that still wait for a leader to admit them, and their copies. They cannot invite others. */
  readonly #unadmitted: Set<Laptop> = new Set();
  readonly #duplicates = new DuplicateGroups();

  constructor(seed: number, keys: CryptoKeyPair, narrator: (line: string) => void = () => undefined) {
    this.#random = seededRandom(seed);
    this.#narrator = narrator;
    this.keys = keys;
    this.network = new VirtualNetwork({
      clock: this.clock,
      random: this.#random,
      isAwake: (links) => this.#laptops.some((laptop) => laptop.answersAt(links)),
      faultsBetween: () => [],
    });
  }

  readonly newHost = (): HostId => {
    const id = new Uint8Array(16);
    new DataView(id.buffer).setUint32(0, ++this.#hosts);
    return toBase64Url(id) as HostId;
  };

  readonly fillRandom = (bytes: Uint8Array): void => {
    for (let i = 0; i < bytes.length; i++) bytes[i] = this.#random.below(256);
  };

  readonly reportError = (laptop: Laptop, error: RaftError, missing: Iterable<string>): void => {
    for (const command of missing) this.#reportedLost.add(command);
    if (error.code === 'CLOSED') return;
    this.#happened(`told ${error.code}`, `${laptop.name}: ${error.message}`);
    if (reloaded.includes(error.code)) this.#toReload.add(laptop);
    else if (error.code !== 'COPIED') this.#problem ??= error;
  };
  #problem: RaftError | null = null;

  #happened(what: string, details: string): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + 1);
    this.#narrator(`${(this.clock.now() / hourMs / 24).toFixed(5)} ${what}: ${details}`);
  }

  #isOneOf(chances: number): boolean {
    return this.#random.below(chances) === 0;
  }

  #pick<One>(all: readonly One[]): One | undefined {
    return all[this.#random.below(all.length)];
  }

  #fail(what: string): never {
    throw new Error(`${what}\n${this.#laptops.map((laptop) => laptop.describe()).join('\n')}`, {
      cause: this.#problem,
    });
  }

  /** Advances time until `holds` returns true. Resolves with false if that takes longer than `limitMs`. */
  async #until(holds: () => boolean, limitMs: number): Promise<boolean> {
    const end = this.clock.now() + limitMs;
    while (!holds()) {
      if (this.clock.now() >= end) return false;
      this.clock.pass(isCryptographyPending() ? 0 : stepMs);
      await new Promise(setImmediate);
      this.#observeRoom();
      if (this.#problem !== null) this.#fail(`a page reported an unexpected error: ${String(this.#problem)}`);
    }
    return true;
  }

  #observeRoom(): void {
    if (this.group === null) return;
    this.#duplicates.observe({
      now: this.clock.now(),
      original: this.group,
      isOriginalOnline: this.#isOriginalOnline,
      disks: this.#laptops.map(({ disk }) => disk.groups),
    });
  }

  async #wait(milliseconds: number): Promise<void> {
    const end = this.clock.now() + milliseconds;
    await this.#until(() => this.clock.now() >= end, milliseconds + 1);
  }

  async #outcome(promise: Promise<void>, what: string): Promise<void> {
    let isDone = false;
    const done = (): void => void (isDone = true);
    promise.then(done, done);
    if (!(await this.#until(() => isDone, agreedMs))) this.#fail(`timed out waiting for ${what}`);
    return promise;
  }

  #buy(laptop: Laptop): Laptop {
    this.#laptops.push(laptop);
    return laptop;
  }

  #newcomer(door: JoinMethod): Laptop {
    return this.#buy(new Laptop(this, ++this.#bought, door));
  }

  #open(laptop: Laptop): void {
    if (laptop.isOpen) return;
    this.#happened('visits', `${laptop.name} by ${laptop.door}`);
    laptop.open();
  }

  /** Creates the group with three users. */
  async begin(): Promise<void> {
    for (const door of ['room', 'invite', 'invite'] as const) {
      const laptop = this.#newcomer(door);
      this.#open(laptop);
      if (!(await this.#until(() => laptop.isHere, agreedMs))) this.#fail('the group was not created in time');
      this.invite ??= laptop.group?.invite ?? null;
      this.group ??= laptop.group?.id ?? null;
    }
    await this.#agree();
    await this.#part();
  }

  /** Simulates one week: a deployment, changes to laptops, and several meetings. */
  async pass(week: number): Promise<void> {
    this.#deploy(week);
    this.#unadmitted.clear();
    for (let changes = this.#random.below(4); changes > 0; changes--) await this.#change();
    for (let meetings = 2 + this.#random.below(3); meetings > 0; meetings--) {
      await this.#meet();
      await this.#part();
      this.clock.sleep(hourMs * (2 + this.#random.below(40)));
    }
    this.clock.sleep(Math.max(0, week * 7 * 24 * hourMs - this.clock.now()));
  }

  #deploy(week: number): void {
    const [...patches] = this.#source;
    const change = this.#random.below(5);
    if (change === 0) patches.push(0);
    else if (change === 1) patches.push((patches.pop() ?? 0) + 1);
    this.#source = patches;
    this.build = compile(this.#source);
    this.#happened(['new versions', 'patched machines'][change] ?? 'equal builds', `week ${week}, ${patches.join()}`);
  }

  /** Makes one random change: clones, restores or discards a laptop, or adds a new user. */
  async #change(): Promise<void> {
    for (const laptop of this.#laptops) if (this.#isOneOf(4)) laptop.backup = copyOf(laptop.disk);
    const laptop = this.#pick(this.#laptops);
    if (laptop === undefined) return;
    const change = this.#random.below(10);
    if (change < 3 && this.#laptops.length < 7) {
      await this.#end(laptop, 'close');
      const next = this.#buy(laptop.copyTo(++this.#bought));
      if (this.#unadmitted.has(laptop)) this.#unadmitted.add(next);
      this.#happened('copied laptops', `${next.name} from ${laptop.name}`);
      if (!this.#isOneOf(3)) await this.#discard(laptop);
    } else if (change < 6 && laptop.backup !== null) {
      await this.#end(laptop, 'close');
      this.#lose(laptop.disk, laptop);
      laptop.restore(laptop.backup);
      this.#happened('restored disks', laptop.name);
    } else if (change === 6 && this.#laptops.length > 3) {
      await this.#discard(laptop);
    } else if (change > 6 && this.#laptops.length < 7 && !this.#unadmitted.has(laptop)) {
      const next = this.#newcomer(this.#isOneOf(3) ? 'invite' : 'room');
      this.#happened('newcomers', next.name);
      // The inviting member is usually online when the new user opens the room. If not, a second group may be created.
      const isEarly = this.#isOneOf(4) && this.#laptops.every(({ isHere }) => !isHere);
      await laptop.wake();
      if (!isEarly) this.#open(laptop);
      if (!isEarly && !(await this.#until(() => laptop.isHere, agreedMs))) this.#fail(`${laptop.name} does not open`);
      // An earlier visitor, even the inviting user, may be advertising a duplicate. The new user can join that group.
      const advertised = this.#here.map(({ group }) => group?.id).filter((id) => this.#duplicates.isUnavoidable(id));
      this.#open(next);
      await this.#wait(this.#random.below(20_000));
      if (!next.isHere) this.#unadmitted.add(next);
      if (isEarly || !next.isHere || next.group?.id === this.group) return;
      if (!advertised.includes(next.group?.id)) this.#fail(`${next.name} found another group`);
      this.#happened('duplicates joined', next.name);
    }
  }

  async #end(laptop: Laptop, how: 'close' | 'crash'): Promise<void> {
    this.#toReload.delete(laptop);
    await this.#outcome(laptop.end(how), laptop.name);
  }

  async #discard(laptop: Laptop): Promise<void> {
    await this.#end(laptop, 'close');
    this.#laptops.splice(this.#laptops.indexOf(laptop), 1);
    this.#lose(laptop.disk, laptop);
    this.#happened('laptops thrown away', laptop.name);
  }

  /** Records the commands that exist only on `disk` as lost with it. */
  #lose(disk: VirtualStores, owner: Laptop): void {
    const others = new Set(
      this.#laptops.filter((laptop) => laptop !== owner).flatMap((laptop) => [...commandsOn(laptop.disk)]),
    );
    for (const command of commandsOn(disk)) if (!others.has(command)) this.#lostWithDisk.add(command);
  }

  #write(laptop: Laptop): void {
    const command = `<${++this.#written}>`;
    laptop.group?.propose(command, { timeoutMs: Infinity }).then(
      () => this.#acknowledged.add(command),
      () => undefined,
    );
  }

  /** Simulates a meeting: a random subset of users open the page, write, sleep and leave. */
  async #meet(): Promise<void> {
    const guests = this.#laptops.filter(() => !this.#isOneOf(3));
    this.#happened('meetings', guests.map(({ name }) => name).join());
    for (let acts = 4 + this.#random.below(10); acts > 0; acts--) {
      const guest = this.#pick(guests);
      if (guest === undefined) return;
      const act = this.#random.below(12);
      if (guest.isAsleep) await guest.wake();
      else if (!guest.isOpen) this.#open(guest);
      else if (guest.isHere && act < 8) for (let i = 0; i <= act; i++) this.#write(guest);
      else if (act < 10) await this.#end(guest, act === 8 ? 'crash' : 'close');
      else if (guest.isHere) await guest.sleep();
      await this.#wait(this.#isOneOf(80) ? minuteMs : this.#random.below(this.#isOneOf(4) ? 5000 : 500));
      await this.#reload();
    }
    for (const guest of guests) {
      await guest.wake();
      this.#open(guest);
    }
    await this.#agree();
    // A user who cannot write asks all other users to come online.
    const isLed = (): boolean => this.#isLed;
    if (guests.length > 0 && !(await this.#until(isLed, leaderWaitMs))) await this.#gather();
  }

  /** Follows the pages' advice: reloads them, and unlists the newer of two groups with the same room name. */
  async #reload(): Promise<void> {
    for (const laptop of this.#toReload) {
      const { stopped = null, member } = laptop.group?.status() ?? {};
      const isElsewhere = laptop.group?.id !== this.group;
      // No reload is needed if the page has recovered by itself.
      const isOver = stopped === null && member?.outgrown === null && !isElsewhere;
      this.#toReload.delete(laptop);
      if (isOver || laptop.isAsleep) continue;
      if (isElsewhere && stopped === null && laptop.group !== null) {
        this.#happened('groups unlisted', laptop.name);
        for (const command of commandsOn(laptop.disk, [laptop.group.id])) this.#reportedLost.add(command);
        await this.#outcome(laptop.group.setFindable(false), 'a group to be unlisted');
      }
      await this.#end(laptop, 'close');
      this.#open(laptop);
    }
  }

  get #here(): readonly Laptop[] {
    return this.#laptops.filter(({ isHere }) => isHere);
  }

  get #isOriginalOnline(): boolean {
    return this.#here.some(({ group }) => group?.id === this.group);
  }

  /** Whether any open page has a quorum, and so can write. */
  get #isLed(): boolean {
    return this.#here.some(({ group }) => group?.status().quorum.reached);
  }

  /** Checks that all healthy pages converge on the same state within `agreedMs`. */
  async #agree(): Promise<void> {
    await this.#wait(2000);
    const doAgree = (): boolean => {
      const shown = this.#here.filter(({ isWell, group }) => isWell && group?.id === this.group);
      const [first, ...others] = shown.map(({ group }) => group?.state);
      return others.every((state) => areEqual(state, first));
    };
    if (!(await this.#until(doAgree, agreedMs))) this.#fail('connected pages show different states');
    await this.#reload();
    for (const { name, group } of this.#here) {
      if (group?.id === this.group) continue;
      // A page can only detect that its group is a duplicate while a member of the original group is online.
      if (this.#isOriginalOnline || !this.#duplicates.isUnavoidable(group?.id))
        this.#fail(`${name} is in another group`);
      this.#happened('meetings in a duplicate', name);
    }
  }

  /** Ends a meeting: each open page closes, crashes or is suspended, one at a time. */
  async #part(): Promise<void> {
    for (const laptop of this.#laptops) {
      if (!laptop.isOpen || laptop.isAsleep) continue;
      const how = this.#random.below(10);
      if (how < 2 && laptop.isHere) await laptop.sleep();
      else await this.#end(laptop, how === 2 ? 'crash' : 'close');
      await this.#wait(this.#random.below(1000));
    }
  }

  /** Opens every laptop's page, and reloads or force-recovers until all are in one group with the same state. */
  async #gather(): Promise<void> {
    for (const laptop of this.#laptops) {
      await this.#end(laptop, 'close');
      this.#open(laptop);
      await this.#wait(this.#random.below(1000));
    }
    const isOne = (): boolean =>
      this.#laptops.every(({ isWell, group }) => isWell && areEqual(group?.state, this.#laptops[0]?.group?.state));
    for (let round = 1; !(await this.#until(isOne, 20_000)); round++) {
      if (round > 30) this.#fail('the pages did not converge on one group');
      await this.#reload();
      if (round % 3 === 0 && !this.#isLed) await this.#recover();
    }
  }

  /** Force-recovers the group from the first open page that succeeds, because the quorum is permanently lost. */
  async #recover(): Promise<void> {
    for (const laptop of this.#laptops) this.#narrator(`  ${laptop.describe()}`);
    for (const { name, group } of this.#here) {
      try {
        await this.#outcome(group?.recover({ acceptDataLoss: true }) ?? Promise.resolve(), 'the recovery');
        this.#happened('forced recoveries', name);
        return;
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
      }
    }
  }

  /** Kills all pages. */
  async close(): Promise<void> {
    for (const laptop of this.#laptops) await laptop.kill();
  }

  async end(): Promise<YearReport> {
    await this.#gather();
    const state = new Set(this.#laptops[0]?.group?.state.commands);
    const lost = [...this.#acknowledged].filter((command) => !state.has(command));
    const silent = lost.filter((command) => !this.#reportedLost.has(command) && !this.#lostWithDisk.has(command));
    if (silent.length > 0) this.#fail(`these acknowledged commands were lost without notice: ${silent.join()}`);
    const ids = new Set(this.#laptops.map(({ group }) => group?.id));
    if (ids.size !== 1 || !ids.has(this.group ?? undefined)) this.#fail('there is more than one group');
    return {
      ...Object.fromEntries(this.#counts),
      commands: this.#acknowledged.size,
      lost: lost.length,
      'lost with their disks': lost.filter((command) => !this.#reportedLost.has(command)).length,
      laptops: this.#laptops.length,
    };
  }
}
