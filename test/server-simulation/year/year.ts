/**
 * The plan without a hosting server: a year in the life of a group that has only plain signaling. Users join by room
 * name and by invite, clone laptops, restore backups and leave permanently, and a new build is deployed every week.
 *
 * Throughout, connected pages that report being writable must show the same state. At the end, all users must be in one
 * group, and each acknowledged command must be present, reported to a user as lost, or lost with its only disk.
 */
import { RaftError, type RaftErrorCode } from '../../../src/errors.ts';
import { type HostIdentity, makeIdentity } from '../../../src/identity/host-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Network } from '../world/pipes.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Browser } from '../browser.ts';
import { PlainSignaling } from '../plain-signaling.ts';
import { dayMs, hourMs } from '../plan.ts';
import { type Invariant, Report } from '../report.ts';
import type { CloseManner } from '../tab.ts';
import { areEqual, type Build, compile, type Source } from './builds.ts';
import { commandsOn, copyOf } from './disk.ts';
import { DuplicateGroups } from './duplicate-groups.ts';
import { type JoinMethod, Laptop, type Surroundings } from './laptop.ts';

export interface YearPlan {
  readonly seed: number;
  readonly weeks: number;
  /** The name of one of `hostMutants`. */
  readonly mutant?: string | undefined;
}

const minuteMs = 60_000;
const observeEveryMs = 25;

/** The deadline, in milliseconds, for connected pages to converge after the last command. */
const agreedMs = 60_000;

/** How long a user who cannot write waits before asking all other users to come online, in milliseconds. */
const leaderWaitMs = 10_000;

/** The error codes to which a user responds by reloading the page. */
const reloaded: readonly RaftErrorCode[] = ['RECOVERED', 'DIVERGED', 'UPGRADE_REQUIRED', 'ROOM_CONFLICT'];

export class Year implements Surroundings {
  readonly scheduler: Scheduler = new Scheduler();
  readonly report: Report = new Report(() => this.scheduler.now);
  readonly signaling: PlainSignaling;
  invite: string | null = null;
  group: GroupId | null = null;
  #source: Source = [0];
  build: Build = compile(this.#source);
  /** The laptops that are in use. */
  readonly #laptops: Laptop[] = [];
  readonly #dice: Dice;
  readonly #webRtc: SimWebRtc;
  #bought = 0;
  #written = 0;
  readonly #acknowledged = new Set<string>();
  /** The commands that were reported to a user as lost. */
  readonly #reportedLost = new Set<string>();
  /** The commands whose only copy was on a disk that was discarded or overwritten with a backup. */
  readonly #lostWithDisk = new Set<string>();
  /** The laptops whose page must be reloaded. */
  readonly #toReload = new Set<Laptop>();
  /** The newcomers that still wait for a leader to admit them, and their copies. They cannot invite others. */
  readonly #unadmitted: Set<Laptop> = new Set();
  readonly #duplicates = new DuplicateGroups();

  constructor(seed: number) {
    const network = new Network(this.scheduler, new Dice(seed, 2));
    this.#dice = new Dice(seed, 1);
    this.#webRtc = new SimWebRtc(network);
    this.signaling = new PlainSignaling(network);
  }

  async play(weeks: number): Promise<void> {
    this.scheduler.director.every(observeEveryMs, () => this.#observeRoom());
    await this.#begin();
    for (let week = 1; week <= weeks; week++) await this.#pass(week);
    await this.#finish();
  }

  readonly reportError = (laptop: Laptop, error: RaftError, missing: Iterable<string>): void => {
    for (const command of missing) this.#reportedLost.add(command);
    if (error.code === 'CLOSED') return;
    this.#happened(`told ${error.code}`, `${laptop.name}: ${error.message}`);
    if (reloaded.includes(error.code)) this.#toReload.add(laptop);
    else if (error.code !== 'COPIED') this.#fail('crash', `a page reported an unexpected error: ${String(error)}`);
  };

  #happened(what: string, details: string): void {
    this.report.count(what);
    this.report.tell(`${what}: ${details}`);
  }

  /** Ends the run, and describes every laptop. */
  #fail(invariant: Invariant, what: string): void {
    this.report.fail(invariant, [what, ...this.#laptops.map((laptop) => laptop.describe())].join('\n'));
  }

  /** Fails unless `holds` returns true within `agreedMs`. */
  async #expect(holds: () => boolean, invariant: Invariant, otherwise: string): Promise<void> {
    if (!(await this.scheduler.until(holds, agreedMs))) this.#fail(invariant, otherwise);
  }

  #observeRoom(): void {
    if (this.group === null) return;
    for (const laptop of this.#unadmitted) if (laptop.isAdmitted) this.#unadmitted.delete(laptop);
    this.#duplicates.observe({
      now: this.scheduler.now,
      original: this.group,
      isOriginalOnline: this.#isOriginalOnline,
      disks: this.#laptops.map(({ disk }) => disk.groups),
    });
  }

  /** Skips time in which no page runs, once the signaling server has dropped those that are silent. */
  async #skipTo(time: number): Promise<void> {
    await this.#expect(() => !this.signaling.hasClients, 'liveness', 'the signaling server keeps a silent client');
    this.scheduler.queue.skipTo(time);
  }

  async #outcome(promise: Promise<void>, what: string): Promise<void> {
    let isDone = false;
    const done = (): void => void (isDone = true);
    promise.then(done, done);
    await this.#expect(() => isDone, 'liveness', `timed out waiting for ${what}`);
    return promise;
  }

  #buy(door: JoinMethod, identity: HostIdentity): Laptop {
    const number = ++this.#bought;
    const browser = new Browser(`laptop ${number}`, identity, this.signaling, this.#webRtc, true);
    browser.computer.latencyMs = this.#dice.duration(1, 20);
    const laptop = new Laptop(this, number, door, browser);
    this.#laptops.push(laptop);
    return laptop;
  }

  #open(laptop: Laptop): void {
    if (laptop.isOpen) return;
    this.#happened('visits', `${laptop.name} by ${laptop.door}`);
    laptop.open();
  }

  /** Creates the group with three users. */
  async #begin(): Promise<void> {
    for (const door of ['room', 'invite', 'invite'] as const) {
      const laptop = this.#buy(door, await makeIdentity());
      this.#open(laptop);
      await this.#expect(() => laptop.isHere, 'liveness', 'the group was not created in time');
      this.invite ??= laptop.group?.invite ?? null;
      this.group ??= laptop.group?.id ?? null;
    }
    await this.#agree();
    await this.#part();
  }

  /** Simulates one week: a deployment, changes to laptops, and several meetings. */
  async #pass(week: number): Promise<void> {
    this.#deploy(week);
    for (let changes = this.#dice.between(0, 3); changes > 0; changes--) await this.#change();
    for (let meetings = this.#dice.between(2, 4); meetings > 0; meetings--) {
      await this.#meet();
      await this.#part();
      await this.#skipTo(this.scheduler.now + hourMs * this.#dice.between(2, 41));
    }
    await this.#skipTo(week * 7 * dayMs);
  }

  #deploy(week: number): void {
    const [...patches] = this.#source;
    const change = this.#dice.between(0, 4);
    if (change === 0) patches.push(0);
    else if (change === 1) patches.push((patches.pop() ?? 0) + 1);
    this.#source = patches;
    this.build = compile(this.#source);
    this.#happened(['new versions', 'patched machines'][change] ?? 'equal builds', `week ${week}, ${patches.join()}`);
  }

  /** Makes one random change: clones, restores or discards a laptop, or adds a new user. */
  async #change(): Promise<void> {
    for (const laptop of this.#laptops) if (this.#dice.chance(1 / 4)) laptop.backup = copyOf(laptop.disk);
    const laptop = this.#dice.pick(this.#laptops);
    if (laptop === undefined) return;
    const change = this.#dice.between(0, 9);
    if (change < 3 && this.#laptops.length < 7) {
      await this.#end(laptop, 'leaves');
      const next = this.#buy(laptop.door, laptop.browser.identity);
      next.browser.stores = copyOf(laptop.disk);
      if (this.#unadmitted.has(laptop)) this.#unadmitted.add(next);
      this.#happened('copied laptops', `${next.name} from ${laptop.name}`);
      if (this.#dice.chance(2 / 3)) await this.#discard(laptop);
    } else if (change < 6 && laptop.backup !== null) {
      await this.#end(laptop, 'leaves');
      await this.#loseDisk(laptop);
      laptop.browser.stores = copyOf(laptop.backup);
      this.#happened('restored disks', laptop.name);
    } else if (change === 6 && this.#laptops.length > 3) {
      await this.#discard(laptop);
    } else if (change > 6 && this.#unadmitted.has(laptop)) {
      this.#happened('inviters not yet admitted', laptop.name);
    } else if (change > 6 && this.#laptops.length < 7) {
      const next = this.#buy(this.#dice.chance(1 / 3) ? 'invite' : 'room', await makeIdentity());
      this.#happened('newcomers', next.name);
      // The inviting member is usually online when the new user opens the room. If not, a second group may be created.
      const isEarly = this.#dice.chance(1 / 4) && this.#laptops.every(({ isHere }) => !isHere);
      laptop.wake();
      if (!isEarly) this.#open(laptop);
      if (!isEarly) await this.#expect(() => laptop.isHere, 'liveness', `${laptop.name} does not open`);
      // An earlier visitor, even the inviting user, may be advertising a duplicate. The new user can join that group.
      const advertised = this.#here.map(({ group }) => group?.id).filter((id) => this.#duplicates.isUnavoidable(id));
      this.#open(next);
      await this.scheduler.sleep(this.#dice.between(0, 20_000));
      if (!next.isAdmitted) this.#unadmitted.add(next);
      if (isEarly || !next.isHere || next.group?.id === this.group) return;
      if (!advertised.includes(next.group?.id)) this.#fail('one-name', `${next.name} found another group`);
      this.#happened('duplicates joined', next.name);
    }
  }

  async #end(laptop: Laptop, manner: CloseManner): Promise<void> {
    this.#toReload.delete(laptop);
    await laptop.end(manner);
  }

  async #discard(laptop: Laptop): Promise<void> {
    await this.#end(laptop, 'leaves');
    this.#laptops.splice(this.#laptops.indexOf(laptop), 1);
    await this.#loseDisk(laptop);
    this.#happened('laptops thrown away', laptop.name);
  }

  /** Records the commands that exist only on the disk of `owner` as lost with it. */
  async #loseDisk(owner: Laptop): Promise<void> {
    const others = this.#laptops.filter((laptop) => laptop !== owner);
    const copies = await Promise.all(others.map(({ disk }) => commandsOn(disk)));
    const remaining = new Set(copies.flat());
    for (const command of await commandsOn(owner.disk)) if (!remaining.has(command)) this.#lostWithDisk.add(command);
  }

  #write(laptop: Laptop): void {
    const command = `<${++this.#written}>`;
    laptop
      .call((group) => group.propose(command, { timeoutMs: Infinity }))
      .then(
        () => this.#acknowledged.add(command),
        () => undefined,
      );
  }

  /** Simulates a meeting: a random subset of users open the page, write, sleep and leave. */
  async #meet(): Promise<void> {
    const guests = this.#laptops.filter(() => this.#dice.chance(2 / 3));
    this.#happened('meetings', guests.map(({ name }) => name).join());
    for (let acts = this.#dice.between(4, 13); acts > 0; acts--) {
      const guest = this.#dice.pick(guests);
      if (guest === undefined) return;
      const act = this.#dice.between(0, 11);
      if (guest.isAsleep) guest.wake();
      else if (!guest.isOpen) this.#open(guest);
      else if (guest.isHere && act < 8) for (let i = 0; i <= act; i++) this.#write(guest);
      else if (act < 10) await this.#end(guest, act === 8 ? 'crashes' : 'leaves');
      else if (guest.isHere) guest.sleep();
      const longestMs = this.#dice.chance(1 / 4) ? 5000 : 500;
      await this.scheduler.sleep(this.#dice.chance(1 / 80) ? minuteMs : this.#dice.between(0, longestMs));
      await this.#reload();
    }
    for (const guest of guests) {
      guest.wake();
      this.#open(guest);
    }
    await this.#agree();
    // A user who cannot write asks all other users to come online.
    const isLed = (): boolean => this.#isLed;
    if (guests.length > 0 && !(await this.scheduler.until(isLed, leaderWaitMs))) await this.#gather();
  }

  /** Follows the pages' advice: reloads them, and unlists the newer of two groups with the same room name. */
  async #reload(): Promise<void> {
    for (const laptop of this.#toReload) {
      // The notice is still on the screen when the laptop wakes.
      if (laptop.isAsleep) continue;
      const { stopped = null, member } = laptop.group?.status() ?? {};
      const isElsewhere = laptop.group?.id !== this.group;
      // No reload is needed if the page has recovered by itself.
      const isOver = stopped === null && member?.halted === null && !isElsewhere;
      this.#toReload.delete(laptop);
      if (isOver) continue;
      // A reload cannot end this halt, because the code of the saved state is not deployed again.
      if (stopped === null && member?.replayDifference?.isRefused === true) {
        this.#happened('replays accepted', laptop.name);
        await this.#outcome(
          laptop.call((group) => group.acceptReplay()),
          'a replay to be accepted',
        );
      }
      if (isElsewhere && stopped === null && laptop.group !== null) {
        this.#happened('groups unlisted', laptop.name);
        for (const command of await commandsOn(laptop.disk, [laptop.group.id])) this.#reportedLost.add(command);
        const unlisted = laptop.call((group) => group.setFindable(false));
        await this.#outcome(unlisted, 'a group to be unlisted');
      }
      await this.#end(laptop, 'leaves');
      this.#open(laptop);
    }
  }

  get #here(): readonly Laptop[] {
    return this.#laptops.filter(({ isHere }) => isHere);
  }

  get #isOriginalOnline(): boolean {
    return this.#here.some((laptop) => laptop.group?.id === this.group && !this.#unadmitted.has(laptop));
  }

  /** Whether any open page has a quorum, and so can write. */
  get #isLed(): boolean {
    return this.#here.some(({ group }) => group?.status().quorum.reached);
  }

  /** Checks that all healthy pages converge on the same state within `agreedMs`. */
  async #agree(): Promise<void> {
    await this.scheduler.sleep(2000);
    const doAgree = (): boolean => {
      const shown = this.#here.filter(({ isWell, group }) => isWell && group?.id === this.group);
      const [first, ...others] = shown.map(({ group }) => group?.state);
      return others.every((state) => areEqual(state, first));
    };
    await this.#expect(doAgree, 'no-silent-failure', 'connected pages show different states');
    await this.#reload();
    for (const { name, group } of this.#here) {
      if (group?.id === this.group) continue;
      // A page can only detect that its group is a duplicate while a member of the original group is online.
      if (this.#isOriginalOnline || !this.#duplicates.isUnavoidable(group?.id))
        this.#fail('one-name', `${name} is in another group`);
      this.#happened('meetings in a duplicate', name);
    }
  }

  /** Ends a meeting: each open page closes, crashes or is suspended, one at a time. */
  async #part(): Promise<void> {
    for (const laptop of this.#laptops) {
      if (!laptop.isOpen || laptop.isAsleep) continue;
      const how = this.#dice.between(0, 9);
      if (how < 2 && laptop.isHere) laptop.sleep();
      else await this.#end(laptop, how === 2 ? 'crashes' : 'leaves');
      await this.scheduler.sleep(this.#dice.between(0, 1000));
    }
  }

  /** Opens every laptop's page, and reloads or force-recovers until all are in one group with the same state. */
  async #gather(): Promise<void> {
    for (const laptop of this.#laptops) {
      await this.#end(laptop, 'leaves');
      this.#open(laptop);
      await this.scheduler.sleep(this.#dice.between(0, 1000));
    }
    const isOne = (): boolean =>
      this.#laptops.every(({ isWell, group }) => isWell && areEqual(group?.state, this.#laptops[0]?.group?.state));
    for (let round = 1; !(await this.scheduler.until(isOne, 20_000)); round++) {
      if (round > 30) this.#fail('liveness', 'the pages did not converge on one group');
      await this.#reload();
      if (round % 3 === 0 && !this.#isLed) await this.#recover();
    }
  }

  /** Force-recovers the group from the first open page that succeeds, because the quorum is permanently lost. */
  async #recover(): Promise<void> {
    for (const laptop of this.#laptops) this.report.tell(`  ${laptop.describe()}`);
    for (const laptop of this.#here) {
      try {
        const recovered = laptop.call((group) => group.recover({ acceptDataLoss: true }));
        await this.#outcome(recovered, 'the recovery');
        this.#happened('forced recoveries', laptop.name);
        return;
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
      }
    }
  }

  async #finish(): Promise<void> {
    await this.#gather();
    const state = new Set(this.#laptops[0]?.group?.state.commands);
    const lost = [...this.#acknowledged].filter((command) => !state.has(command));
    const silent = lost.filter((command) => !this.#reportedLost.has(command) && !this.#lostWithDisk.has(command));
    if (silent.length > 0)
      this.#fail('durability', `these acknowledged commands were lost without notice: ${silent.join()}`);
    const ids = new Set(this.#laptops.map(({ group }) => group?.id));
    if (ids.size !== 1 || !ids.has(this.group ?? undefined)) this.#fail('one-name', 'there is more than one group');
    Object.assign(this.report.counts, {
      commands: this.#acknowledged.size,
      lost: lost.length,
      'lost with their disks': lost.filter((command) => !this.#reportedLost.has(command)).length,
      laptops: this.#laptops.length,
    });
  }
}
