/** A board on a server, and a Yjs document with the same history. Its writer is offline between its visits. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import * as Y from 'yjs';
import { newBrowser, openVisitor } from '../../scripts/shared/serve-process.ts';
import type { Host } from '../../src/host/host.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import type { MemoryDatabase } from '../../src/storage/memory.ts';
import { cpuMsOf } from '../measure.ts';
import { startWorker } from '../start-worker.ts';
import { step, until, wait } from '../watchdog.ts';
import { type Addition, additionsOf, type BoardGroup, type Command, countCards, memberOptions } from './workload.ts';

/** The entries after which the hosting Worker compacts its log. */
export const snapshotInterval = 1000;
const batch = 50;
/** Lets the server finish a compaction, for which it needs a page's snapshot. */
const lingerMs = 2000;
/** A prime, which spreads successive changes over the whole board. */
const stride = 7919;

/** Starts the hosting Worker with the starter's configuration, and returns its address. */
export async function startHostingWorker(): Promise<string> {
  const template = JSON.parse(readFileSync('examples/board/wrangler.json', 'utf8')) as object;
  const config = { ...template, assets: undefined, build: undefined };
  return (await startWorker({ entry: 'bench/board/worker.ts', config })).address('/signaling');
}

/** Leaves as a closed tab does, so that the server continues alone. */
export async function leave(host: Host): Promise<void> {
  host.leave();
  await wait('the server to notice that a page has left', 200);
  host.close();
}

export class HostedBoard {
  readonly doc: Y.Doc = new Y.Doc();
  readonly id: string;
  readonly invite: string;
  /** The text of the only card in the middle column. Each visit changes it last, so it identifies a current state. */
  marker = '!';
  readonly #browser: MemoryDatabase;
  readonly #cards: Addition[];
  readonly #maps = new Map<string, Y.Map<string>>();

  private constructor(browser: MemoryDatabase, { id, invite }: BoardGroup, cards: number) {
    this.id = id;
    this.invite = invite;
    this.#browser = browser;
    this.#cards = additionsOf(cards - 1).map((card) => ({ ...card, id: randomUUID() }));
  }

  static async create(address: string, cards: number): Promise<HostedBoard> {
    const browser = await newBrowser();
    const { host } = await openVisitor(browser);
    const group = await host.create(memberOptions.machine, signalingOf(address));
    await until('the server to lead a board', () => ![null, group.memberId].includes(group.status().member.leader));
    const board = new HostedBoard(browser, group, cards);
    const last: Command = { op: 'add', id: 'marker', text: board.marker, to: 'doing', before: null };
    await board.#write(group, [...board.#cards, last]);
    await leave(host);
    return board;
  }

  /** Edits cards and moves them to the other column, in equal parts. */
  async change(count: number): Promise<void> {
    const { host } = await openVisitor(this.#browser);
    const group = await host.join(memberOptions.machine, this.invite);
    const changes = Array.from({ length: count - 1 }, (_, i) => this.#nextChange(i));
    const was = this.marker;
    this.marker = `${was}!`;
    await this.#write(group, [...changes, { op: 'edit', id: 'marker', was, text: this.marker }]);
    await leave(host);
  }

  /**
   * Makes changes until the server has just compacted its log. Otherwise its next snapshot could fall among the missed
   * changes by chance, and spare the arrivals their replay.
   */
  async fillInterval(): Promise<void> {
    for (let attempt = 0; attempt < 5; attempt++) {
      const { entries } = await this.visit(await newBrowser());
      if (entries < batch) return;
      // The server copies the writer's newest snapshot, so one visit must end shortly before that.
      await this.change(Math.max(1, snapshotInterval - entries - batch / 2));
      await this.change(batch / 2);
    }
    throw new Error(`the server does not compact its log every ${snapshotInterval} entries`);
  }

  /** Opens the board in Node. Returns the CPU time until it is current, and the entries applied after its snapshot. */
  async visit(browser: MemoryDatabase): Promise<{ readonly ms: number; readonly entries: number }> {
    step('a visitor to get the board');
    const { host } = await openVisitor(browser);
    let group: BoardGroup | undefined;
    const ms = await cpuMsOf(async () => {
      group = await host.join(memberOptions.machine, this.invite);
      await this.#untilCurrent(group);
    });
    const raft = group && host.replicaOf(group.id)?.member.components.raft;
    if (!group || !raft || countCards(group.state) !== this.#maps.size) throw new Error('a visitor lacks cards');
    const entries = raft.appliedIndex - (raft.snapshot?.index ?? 0);
    // A page does this by itself when it is idle.
    await group.snapshot({ timeoutMs: Infinity });
    await leave(host);
    return { ms, entries };
  }

  #untilCurrent(group: BoardGroup): Promise<void> {
    return new Promise((resolve) => {
      const check = (): void => {
        if (group.state.columns.doing[0]?.text === this.marker) resolve();
      };
      group.subscribe(check);
      check();
    });
  }

  #nextChange(turn: number): Command {
    const position = (stride * turn) % this.#cards.length;
    const card = this.#cards[position];
    if (card === undefined) throw new Error('a board needs at least two cards');
    const { id } = card;
    if (turn % 2 === 0) {
      const text = `Edit ${turn}`;
      this.#cards[position] = { ...card, text };
      return { op: 'edit', id, was: card.text, text };
    }
    const to = card.to === 'todo' ? 'done' : 'todo';
    this.#cards[position] = { ...card, to };
    return { op: 'move', id, from: card.to, to, before: null };
  }

  async #write(group: BoardGroup, commands: readonly Command[]): Promise<void> {
    step(`${commands.length} commands on a hosted board`);
    for (let start = 0; start < commands.length; start += batch) {
      const some = commands.slice(start, start + batch);
      for (const command of some) this.doc.transact(() => this.#applyToYjs(command));
      await Promise.all(some.map((command) => group.propose(command, { timeoutMs: Infinity })));
    }
    await group.snapshot({ timeoutMs: Infinity });
    await wait('the server to compact its log', lingerMs);
  }

  #applyToYjs(command: Command): void {
    const { id } = command;
    const earlier = this.#maps.get(id);
    if (command.op === 'edit') {
      earlier?.set('text', command.text);
      return;
    }
    const text = command.op === 'add' ? command.text : earlier?.get('text');
    if (command.op === 'move') {
      const from = this.doc.getArray(command.from);
      from.delete(from.toArray().indexOf(earlier));
    }
    const map = new Y.Map<string>(Object.entries({ id, text }));
    this.#maps.set(id, map);
    this.doc.getArray(command.to).push([map]);
  }
}
