/**
 * A person with one device and at most one page. A fault lasts until `comeBack`, which may never be called. A person
 * without a store, after a sign-out or with a closed private window, is gone.
 */
import { signOutOfTabs } from '../../../src/browser/sign-out.ts';
import { isVoter } from '../../../src/core/configuration.ts';
import { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { Host } from '../../../src/host/host.ts';
import type { GroupId, NodeId } from '../../../src/ids.ts';
import type { Member } from '../../../src/member/member.ts';
import type { NetworkEvent } from '../../../src/transport/network-events.ts';
import type { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { dayMs } from '../plan.ts';
import type { Report } from '../report.ts';
import { Tab } from '../tab.ts';
import type { Device } from './device.ts';

export type ListGroup = Group<readonly string[], string, null>;

/** The library cannot distinguish a private window from a disk. Its store survives a reload, but not the window. */
export type StoreKind = 'disk' | 'private window' | 'memory';

export interface Traits {
  readonly store: StoreKind;
  /** Whether the person attends only one meeting. */
  readonly isVisitor: boolean;
  /** Whether the page opens the group with `guest: true`. */
  readonly isGuest: boolean;
}

/** What a `Party` or a `Household` gives its people. */
export interface PersonContext {
  readonly scheduler: Scheduler;
  readonly report: Report;
  /** Whether a second group can have the room's name. */
  readonly mayHaveDuplicates?: boolean;
  openGroup(host: Host, person: Person): Promise<ListGroup>;
}

/** Longer than any run. */
const outageMs = 100 * dayMs;

function asRaftError(error: unknown): RaftError {
  if (error instanceof RaftError) return error;
  throw error;
}

export class Person {
  readonly name: string;
  readonly device: Device;
  readonly traits: Traits;
  readonly #party: PersonContext;
  /** The links from before a change of network. */
  readonly #deadLinks = new WeakSet<object>();
  #tab: Tab | null = null;
  group: ListGroup | null = null;
  /** The member id; null until the first page has opened the group. */
  id: NodeId | null = null;
  /** Whether the person never returns. */
  isGone = false;

  constructor(party: PersonContext, device: Device, traits: Traits) {
    this.#party = party;
    this.name = device.name;
    this.device = device;
    this.traits = traits;
  }

  get member(): Member<readonly string[], string, null> | null {
    return this.group?.control.replica().member ?? null;
  }

  get isAwake(): boolean {
    return this.group !== null && this.#tab?.process.isSuspended === false;
  }

  get isOnline(): boolean {
    return this.device.computer.offlineUntil <= this.#party.scheduler.now;
  }

  get isReachable(): boolean {
    return this.isAwake && this.isOnline;
  }

  /** Returns whether both pages run, and have a working link. */
  isLinkedTo(other: Person): boolean {
    return this.#hasLinkTo(other) && other.#hasLinkTo(this);
  }

  #hasLinkTo({ id }: Person): boolean {
    const link = id === null ? null : (this.member?.components.peers.linkTo(id) ?? null);
    return this.isReachable && link !== null && !this.#deadLinks.has(link);
  }

  /** Returns whether another person votes in this page's configuration. */
  hasVoter({ id }: Person): boolean {
    return id !== null && this.member !== null && isVoter(this.member.configuration, id);
  }

  #tell(what: string): void {
    this.#party.report.tell(`${this.name} ${what}`);
  }

  /** Runs a call of the API in the page. Never settles if the page ends first. */
  call<Result>(action: (group: ListGroup) => Promise<Result>): Promise<Result | RaftError> {
    const { group } = this;
    if (this.#tab === null || group === null) throw new Error(`${this.name} has not opened the group`);
    return this.#tab.run(() => action(group)).catch(asRaftError);
  }

  /** Runs `action` in the open page, for example to open another group. */
  withHost(action: (host: Host) => Promise<void>): Promise<void> {
    const tab = this.#tab;
    const host = tab?.host;
    if (!tab || !host) throw new Error(`${this.name} has not opened the page`);
    return tab.run(() => action(host));
  }

  async #open(): Promise<void> {
    const tab = new Tab(this.device);
    this.#tab = tab;
    this.#tell('opens the page');
    const group = await tab.run(async () => this.#party.openGroup(await tab.openHost(), this));
    this.group = group;
    this.id = group.memberId;
    for (const event of ['stopped', 'halted', 'conflict'] as const) {
      group.on(event, ({ code, message }) => {
        if (code === 'CLOSED' || code === 'SIGNED_OUT') this.group = null;
        else if (code === 'ROOM_CONFLICT' && this.#party.mayHaveDuplicates) this.#tell('learns of another group');
        else this.#party.report.fail('crash', `${this.name} reports ${code}: ${message}`);
      });
    }
  }

  /** Ends all faults, and opens the page if it is closed. */
  async comeBack(): Promise<void> {
    const { device, isOnline } = this;
    if (this.isGone || (this.isReachable && !device.isHidden)) return;
    device.isHidden = false;
    if (!isOnline) {
      device.computer.offlineUntil = 0;
      device.computer.network++;
      const peers = this.member?.components.peers;
      for (const link of peers?.linked.flatMap((id) => peers.linkTo(id) ?? []) ?? []) this.#deadLinks.add(link);
    }
    if (this.#tab === null) return this.#open();
    this.#tell('is back');
    this.#tab.process.resume();
    this.#reportVisibility();
    this.#reportNetwork(isOnline ? 'resumed' : 'online');
  }

  #reportNetwork(event: NetworkEvent): void {
    const tab = this.#tab;
    tab?.process.later(() => tab.host?.internals().groups.connector.recheck?.(event));
  }

  hide(): void {
    this.#tell('hides the page');
    this.device.isHidden = true;
    this.#reportVisibility();
  }

  /** Does what the `visibilitychange` listeners of a page do. */
  #reportVisibility(): void {
    const tab = this.#tab;
    tab?.process.later(() => {
      document.dispatchEvent(new Event('visibilitychange'));
      tab.host?.pageChanged();
    });
  }

  freeze(): void {
    this.#tell('freezes');
    this.#tab?.process.suspend();
  }

  loseNetwork(): void {
    this.#tell('loses the network');
    this.device.computer.offlineUntil = this.#party.scheduler.now + outageMs;
  }

  crash(): void {
    this.#tell('crashes');
    const tab = this.#detach();
    if (tab !== null) this.device.crash(tab.process);
  }

  #detach(): Tab | null {
    const tab = this.#tab;
    this.#tab = null;
    this.group = null;
    this.isGone ||= this.traits.store === 'memory';
    return tab;
  }

  /** Leaves the page, but keeps the window. The browser discards a frozen page without an event. */
  async unload(): Promise<void> {
    const tab = this.#detach();
    if (tab === null) return;
    this.#tell('unloads the page');
    if (tab.process.isSuspended) tab.process.exit();
    else tab.leave();
    await this.#party.scheduler.sleep(1);
  }

  async reload(loadMs: number): Promise<void> {
    await this.unload();
    await this.#party.scheduler.sleep(loadMs);
    await this.comeBack();
  }

  async close(): Promise<void> {
    this.isGone ||= this.traits.isVisitor || this.traits.store !== 'disk';
    await this.unload();
  }

  /** Runs the real `signOut`, in a page without the group if that is closed. Resolves with the refusal, or null. */
  async signOut(group: GroupId, discard: boolean): Promise<RaftError | null> {
    const { device } = this;
    const tab = (this.#tab ??= new Tab(device));
    this.#tell(`calls signOut${discard ? ' with discard' : ''}${this.group === null ? ', with the group closed' : ''}`);
    const refusal = await tab.run(async () => {
      if (tab.host === null) await tab.openHost();
      const customDatabases = device.isInMemory ? [] : [device.openDisk()];
      const init = { group, serverKey: null, discard, keepUser: true, customDatabases, signal: undefined };
      return signOutOfTabs(init).then(() => null, asRaftError);
    });
    this.#tell(refusal === null ? 'has signed out' : `is refused with ${refusal.code}: ${refusal.message}`);
    this.isGone ||= refusal === null;
    if (this.group === null) await this.unload();
    return refusal;
  }
}
