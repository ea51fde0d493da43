/** A group under a name of its own, with three pages in this process that reach only the server. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { WebSocket } from 'ws';
import { newBrowser, openVisitor, type Visitor } from '../scripts/shared/serve-process.ts';
import type { Group } from '../src/group/group.ts';
import { signalingOf } from '../src/identity/invite.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';

const pagesPerRoom = 3;
const text = 'x'.repeat(100);
const patiently = { timeoutMs: 120_000 };

const machine = defineMachine({
  name: 'characters',
  initial: 0,
  apply: (count: number, added: string) => ({ state: count + added.length, result: null }),
});

type Page = Group<number, string, null>;

export interface RoomPlace {
  /** The address of the server, as it logs it. */
  readonly address: string;
  readonly name: string;
  /** The port of the process that is to own the name. Default: the one that the first page reaches. */
  readonly owner?: number;
}

/** Makes a process claim a name, by connecting to it. Returns the connection. */
async function claim(port: number, name: string): Promise<WebSocket> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/g/${name}`);
  await once(socket, 'message');
  return socket.on('error', () => undefined);
}

/** Proposes a command of 100 bytes, and returns the milliseconds until its result. */
export async function timeCommand(page: Page): Promise<number> {
  const begun = performance.now();
  await page.propose(text, patiently);
  return performance.now() - begun;
}

export class BusyRoom {
  readonly pages: Page[] = [];
  readonly #visitors: Visitor[] = [];
  #isClosed = false;

  /** Resolves when the server leads the group, and each page has written once. */
  static async open({ address, name, owner }: RoomPlace, pages: number = pagesPerRoom): Promise<BusyRoom> {
    const room = new BusyRoom();
    const claiming = owner === undefined ? null : await claim(owner, name);
    const signaling = signalingOf(address.replace(/\/?#/, `/g/${name}#`));
    while (room.pages.length < pages) {
      const visitor = await openVisitor(await newBrowser());
      const { host } = visitor;
      const invite = room.pages[0]?.invite;
      const page = await (invite === undefined ? host.create(machine, signaling) : host.join(machine, invite));
      room.#visitors.push(visitor);
      room.pages.push(page);
      while (page.status().server?.isHosted !== true || page.status().member.role === 'leader') await sleep(50);
      await timeCommand(page);
    }
    claiming?.close();
    return room;
  }

  /** The number of WebSockets that the pages have dialed. */
  get dials(): number {
    return this.#visitors.reduce((sum, visitor) => sum + visitor.dials(), 0);
  }

  /**
   * Proposes a command at a fixed interval until the room is closed, without waiting for results. The pages take turns.
   * @param acknowledged called with the latency of each command
   */
  keepBusy(intervalMs: number, acknowledged: (ms: number) => void = () => undefined): void {
    const write = async (): Promise<void> => {
      const startAt = performance.now() + Math.random() * intervalMs;
      for (let turn = 0; ; turn++) {
        await sleep(Math.max(0, startAt + turn * intervalMs - performance.now()));
        const page = this.pages[turn % this.pages.length];
        if (this.#isClosed || page === undefined) return;
        void timeCommand(page).then(acknowledged, (error: unknown) => this.#rethrow(error));
      }
    };
    void write();
  }

  /**
   * Lets each page propose one command after another, until the room is closed.
   * @param acknowledged called with the index of the page and the latency of each command
   */
  writeInTurn(pauseMs: number, acknowledged: (page: number, ms: number) => void): void {
    const write = async (page: Page, index: number): Promise<void> => {
      for (;;) {
        acknowledged(index, await timeCommand(page));
        if (pauseMs > 0) await sleep(pauseMs);
      }
    };
    for (const [index, page] of this.pages.entries()) {
      void write(page, index).catch((error: unknown) => this.#rethrow(error));
    }
  }

  /** Ends the benchmark with the error of a command, unless closing the room has caused it. */
  #rethrow(error: unknown): void {
    if (!this.#isClosed) throw error;
  }

  close(): void {
    this.#isClosed = true;
    for (const { host } of this.#visitors) host.close();
  }
}
