/** A site on one of the Workers, and its visitors, in virtual time. It needs a worker thread: see `worker.ts`. */
import { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { Host } from '../../../src/host/host.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { defineMachine, type ReducerMachine } from '../../../src/machine/define/reducer.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import type { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { Browser } from '../browser.ts';
import { Tab } from '../tests/simulated-tab.ts';
import { useGlobals } from '../world/globals.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { type ObjectClass, operatorToken, SimulatedObject } from './simulated-object.ts';

export const minuteMs = 60_000;
export const hourMs: number = 60 * minuteMs;
export const office = '192.0.2.1';

export type Board = Group<number, string, number>;

export const machine: ReducerMachine<number, string, number> = defineMachine({
  name: 'board',
  initial: 0,
  apply: (cards: number, _card: string) => ({ state: cards + 1, result: cards + 1 }),
});

export class Visitor {
  readonly browser: Browser;
  readonly tab: Tab;
  readonly board: Board;

  constructor(browser: Browser, tab: Tab, board: Board) {
    this.browser = browser;
    this.tab = tab;
    this.board = board;
  }

  /** Runs an action in the tab's process. */
  run<Result>(action: (board: Board) => Result | Promise<Result>): Promise<Result> {
    return this.tab.run(async () => action(this.board));
  }

  /** Resolves to `saved`, or to the code of the error. */
  addCard(card = 'card', timeoutMs = 15_000): Promise<string> {
    return this.run((board) => board.propose(card, { timeoutMs })).then(
      () => 'saved',
      (error: unknown) => (error instanceof RaftError ? error.code : String(error)),
    );
  }

  point(x: number): Promise<void> {
    return this.run(({ presence }) => presence.set({ x }));
  }

  /** Moves the mouse at 25 events a second, to `x` = 1, 2 and so on. The result stops it, and returns the last `x`. */
  async moveMouse(): Promise<() => number> {
    let x = 0;
    const timer = await this.run(({ presence }) => setInterval(() => presence.set({ x: ++x }), 40));
    return () => {
      clearInterval(timer);
      return x;
    };
  }

  /** Returns the `x` that this tab shows for another; undefined if it shows no value. */
  cursorOf({ board }: Visitor): number | undefined {
    const member = board.presence.all.find(({ isSelf }) => isSelf)?.member;
    return (this.board.presence.others.find((other) => other.member === member)?.value as { x: number } | undefined)?.x;
  }
}

export interface VisitorOptions {
  readonly address?: string;
  readonly hasDirectLinks?: boolean;
  /** See `Browser.mayPrompt`. */
  readonly mayPrompt?: boolean;
}

export class Site {
  readonly scheduler: Scheduler;
  readonly object: SimulatedObject;
  readonly #webRtc: SimWebRtc;

  constructor(scheduler: Scheduler, worker: () => { readonly SignalingObject: unknown }) {
    useGlobals(scheduler, new Dice(1, 0));
    const network = new Network(scheduler, new Dice(1, 1));
    this.scheduler = scheduler;
    this.object = new SimulatedObject(network, worker().SignalingObject as ObjectClass);
    this.#webRtc = new SimWebRtc(network);
  }

  sleep(milliseconds: number): Promise<void> {
    return this.scheduler.sleep(milliseconds);
  }

  /** Waits until the clock next shows a time, in hours after 00:00 UTC. */
  sleepUntil(hour: number): Promise<void> {
    const dayMs = 24 * hourMs;
    return this.sleep((hour * hourMs - (this.scheduler.date % dayMs) + dayMs) % dayMs);
  }

  /** Returns after how many milliseconds a condition holds; Infinity if it does not within the limit. */
  async timeUntil(holds: () => boolean, limitMs: number): Promise<number> {
    const start = this.scheduler.now;
    return (await this.scheduler.until(holds, limitMs)) ? this.scheduler.now - start : Infinity;
  }

  /** Returns how many messages an address sends to the object in a period. */
  async messagesIn(milliseconds: number, address: string = office): Promise<number> {
    const before = this.object.messages.get(address) ?? 0;
    await this.sleep(milliseconds);
    return (this.object.messages.get(address) ?? 0) - before;
  }

  /** The number of WebRTC connections that the browsers have begun. */
  get connections(): number {
    return this.#webRtc.connections.length;
  }

  async visit(open: (host: Host) => Promise<Board>, options: VisitorOptions = {}): Promise<Visitor> {
    const { address = office, hasDirectLinks = false, mayPrompt = false } = options;
    const browser = new Browser('', await makeIdentity(), this.object.from(address), this.#webRtc, true);
    browser.computer.latencyMs = 10;
    browser.computer.blocksWebRtc = !hasDirectLinks;
    browser.mayPrompt = mayPrompt;
    const tab = new Tab(browser);
    return new Visitor(browser, tab, await tab.run(open));
  }

  /** Returns the address of a hosting Worker, with its key. */
  async serverAddress(): Promise<string> {
    return signalingOf((await this.object.request('/signaling')).body ?? '');
  }

  async create(options?: VisitorOptions): Promise<Visitor> {
    const address = await this.serverAddress();
    return this.visit((host) => host.create(machine, address), options);
  }

  join({ board: { invite } }: Visitor, options?: VisitorOptions): Promise<Visitor> {
    return this.visit((host) => host.join(machine, invite), options);
  }

  async delete({ board }: Visitor): Promise<void> {
    const headers = { authorization: `Bearer ${operatorToken}` };
    await this.object.request(`/signaling/groups/${board.id}`, { method: 'DELETE', headers });
  }
}
