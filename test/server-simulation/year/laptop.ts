/**
 * A simulated user's laptop: a disk that can be cloned and restored, and a page that is opened repeatedly. Errors that
 * the page reports are passed to the `Year` as notices that the user has seen.
 */
import { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import { resolveRoom } from '../../../src/features/rooms/resolve-room.ts';
import { deriveRoomKey } from '../../../src/features/rooms/room-key.ts';
import type { GroupId } from '../../../src/ids.ts';
import { defaultMemberOptions, type MemberOptions } from '../../../src/member/member-options.ts';
import type { LogEntry } from '../../../src/member/member-status.ts';
import type { MemoryStores } from '../../../src/storage/memory.ts';
import type { Browser } from '../browser.ts';
import type { PlainSignaling } from '../plain-signaling.ts';
import { type CloseManner, Tab } from '../tab.ts';
import type { Build, Notes } from './builds.ts';
import { commandsOn } from './disk.ts';

type NotesGroup = Group<Notes, string, number>;

/** How a page joins the group: by room name, or by invite. */
export type JoinMethod = 'room' | 'invite';

export interface Surroundings {
  readonly signaling: PlainSignaling;
  /** The id of the only group that should exist; null until it is created. */
  readonly group: GroupId | null;
  readonly invite: string | null;
  /** The most recently deployed build. */
  readonly build: Build;
  /** Called when a page reports an error to its user. `missing` lists the commands that the error reports as lost. */
  readonly reportError: (laptop: Laptop, error: RaftError, missing: Iterable<string>) => void;
}

/**
 * Returns a laptop's member options. Logs are short, so that each disk takes many snapshots at different indexes. Ticks
 * are twice as long and half as many, which is cheaper to simulate.
 */
function settingsOf(laptop: number): Partial<MemberOptions> {
  const { tickMs, raft } = defaultMemberOptions;
  return {
    tickMs: 2 * tickMs,
    snapshots: { entries: 20 + 7 * (laptop % 5), bytes: 100_000 },
    raft: { ...raft, electionTicks: 10, heartbeatTicks: 2, trailingEntries: 10 },
  };
}

export class Laptop {
  readonly name: string;
  /** How the user returns to the group: by room name, or by invite. */
  readonly door: JoinMethod;
  readonly browser: Browser;
  backup: MemoryStores | null = null;
  group: NotesGroup | null = null;
  readonly #world: Surroundings;
  readonly #number: number;
  #tab: Tab | null = null;
  /** Whether the room name resolved to two groups, so that the next open must name the wanted group. */
  #mustChoose = false;

  constructor(world: Surroundings, number: number, door: JoinMethod, browser: Browser) {
    this.#world = world;
    this.#number = number;
    this.name = browser.name;
    this.door = door;
    this.browser = browser;
  }

  get disk(): MemoryStores {
    return this.browser.stores;
  }

  /** Whether the page has opened the group and is not suspended. */
  get isHere(): boolean {
    return this.group !== null && !this.isAsleep;
  }

  /** Whether the page is here as a member. By invite, a page opens the group before it has reached any member. */
  get isAdmitted(): boolean {
    const status = this.isHere ? this.group?.status() : undefined;
    return status !== undefined && (status.phase !== 'joining' || status.member.lastIndex > 0);
  }

  get isAsleep(): boolean {
    return this.#tab?.process.isSuspended === true;
  }

  /** Whether the page's status reports that it is running, has a quorum, and has not halted. */
  get isWell(): boolean {
    const { phase, quorum, member } = this.group?.status() ?? {};
    return phase === 'running' && quorum?.reached === true && member?.halted === null;
  }

  /** Whether the page is open, including while it is still opening the group. */
  get isOpen(): boolean {
    return this.#tab !== null;
  }

  open(): void {
    if (this.isOpen) return;
    const tab = new Tab(this.browser);
    this.#tab = tab;
    tab.process.atExit(() => {
      this.#tab = null;
      this.group = null;
    });
    void tab
      .run(() => this.#enter(tab))
      .then(
        (group) => this.#show(group),
        (error: unknown) => {
          tab.leave();
          if (!(error instanceof RaftError)) throw error;
          this.#mustChoose = error.code === 'ROOM_CONFLICT';
          this.#world.reportError(this, error, []);
        },
      );
  }

  async #enter(tab: Tab): Promise<NotesGroup> {
    const { build, group, invite, signaling } = this.#world;
    const host = await tab.openHost();
    const options = { settings: settingsOf(this.#number) };
    if (this.door === 'invite' && invite !== null) return host.join(build, invite, options);
    const request = { signaling: signaling.address, wanted: this.#mustChoose ? group : null };
    return resolveRoom(host, build, await deriveRoomKey('notes'), request, options);
  }

  #show(group: NotesGroup): void {
    this.group = group;
    const hear = (error: RaftError): void => {
      const kept = error.code === 'COPIED' ? group.status().conflicts : [];
      const lost = (error.code === 'RECOVERED' ? (error.cause ?? []) : []) as LogEntry<string>[];
      const dropped = lost.flatMap(({ command }) => command ?? []);
      void commandsOn(this.disk, kept).then((setAside) =>
        this.#world.reportError(this, error, [...setAside, ...dropped]),
      );
    };
    group.on('conflict', hear);
    group.on('stopped', hear);
    group.on('halted', hear);
  }

  /** Runs a call of the API in the page, which must have opened the group. Never settles if the page ends first. */
  call<Result>(action: (group: NotesGroup) => Promise<Result>): Promise<Result> {
    const { group } = this;
    if (this.#tab === null || group === null) throw new Error(`${this.name} has not opened the group`);
    return this.#tab.run(() => action(group));
  }

  /** Closes or crashes the page, and resolves when it has ended. */
  async end(manner: CloseManner): Promise<void> {
    const tab = this.#tab;
    if (tab === null) return;
    if (manner === 'crashes') {
      // The whole laptop fails, so the signaling server, like the peers, only notices the silence.
      this.browser.computer.network++;
      tab.process.exit();
      return;
    }
    this.wake();
    tab.leave();
    await new Promise<void>((resolve) => void tab.process.atExit(resolve));
  }

  /** Suspends the laptop, which freezes its page. */
  sleep(): void {
    this.#tab?.process.suspend();
  }

  wake(): void {
    this.#tab?.process.resume();
  }

  describe(): string {
    if (this.group === null) return `${this.name}: ${this.isOpen ? 'is opening the group' : 'closed'}`;
    const { phase, member, noLeader, stopped, link } = this.group.status();
    const { commands, sum } = this.group.state;
    const code = member.halted?.code ?? stopped?.code ?? '';
    const what = `${phase} ${code} ${member.role} ${member.id.slice(-4)} of ${member.members.map(({ id, kind }) => `${id.slice(-4)} ${kind}`).join()}, linked to ${link.connected.length}, term ${member.term}`;
    const sleeps = this.isAsleep ? ' asleep' : '';
    return `${this.name}:${sleeps} ${what}, applied ${member.applied}, ${commands.length} commands, sum ${sum}; ${noLeader ?? ''}`;
  }
}
