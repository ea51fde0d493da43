/** Two users of the starter in virtual time, with its rules and its options. A third browser is the only voter. */
import { expect, onTestFinished, vi } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import type { SomeGroup, SomeOptions } from '../../src/sync/context.ts';
import { trackerOf } from '../../src/sync/tracker.ts';
import type { SyncNotice, SyncOptions, SyncTracker } from '../../src/sync/types.ts';
import { ProcessClock } from '../../toolkit/world/process-clock.ts';
import { TestBrowser } from '../host/browser.ts';
import { hostId, keys, signalingUrl, Tabs } from '../host/tabs.ts';
import { KeptDatabase } from './kept-database.ts';
import { VirtualPages } from './virtual-page.ts';

export type ColumnId = 'todo' | 'doing' | 'done';

interface Card {
  readonly id: string;
  readonly text: string;
}

export interface Board {
  readonly title: string;
  readonly columns: Readonly<Record<ColumnId, readonly Card[]>>;
}

/** The starter's schema checks the other fields. */
interface Command {
  readonly [field: string]: unknown;
  readonly op: string;
  readonly text?: string;
  readonly title?: string;
}

type BoardGroup = Group<Board, Command, Command>;
type BoardOptions = SyncOptions<Board, Command, Command>;

// The starter has compiler options of its own, so the type checker must not follow these imports.
const { machine } = await vi.importActual<{ machine: MachineDefinition<Board, Command, Command> }>(
  '../../examples/board/src/board.ts',
);
const { syncOptions } = await vi.importActual<{ syncOptions: BoardOptions }>('../../examples/board/src/sync.ts');

export const cardsOf = ({ columns }: Board): Card[] => Object.values(columns).flat();
export const textsOf = (board: Board): string[] => cardsOf(board).map(({ text }) => text);

export class BoardUser {
  readonly name: string;
  readonly group: BoardGroup;
  readonly sync: SyncTracker<Command, Command>;
  readonly database: KeptDatabase;
  readonly setOnline: (isOnline: boolean) => void;

  constructor(name: string, parts: Pick<BoardUser, 'group' | 'sync' | 'database' | 'setOnline'>) {
    this.name = name;
    this.group = parts.group;
    this.sync = parts.sync;
    this.database = parts.database;
    this.setOnline = parts.setOnline;
  }

  /** The cards on the user's screen. */
  get texts(): string[] {
    return textsOf(this.group.optimistic);
  }

  notices(kind: string): SyncNotice[] {
    return this.sync.getSnapshot().notices.filter((notice) => notice.kind === kind);
  }

  /** Adds a card whose id is its first text. */
  add(text: string, to: ColumnId = 'todo'): void {
    this.sync.submit({ op: 'add', id: text, text, to, before: null });
  }

  edit(field: string, text: string): void {
    this.sync.draft(field).type(text);
    this.sync.draft(field).save();
  }

  remove(id: string): void {
    const { text } = cardsOf(this.group.optimistic).find((card) => card.id === id) ?? expect.fail(`no card ${id}`);
    this.sync.submit({ op: 'remove', id, was: text });
  }
}

export interface BoardUsers {
  readonly time: Tabs;
  readonly voter: BoardGroup;
  readonly ann: BoardUser;
  readonly ben: BoardUser;
  /** Lets enough time pass for the connected users to reconnect, and to save their changes. */
  readonly settle: () => Promise<void>;
}

export async function openBoard(seed = 1, options: BoardOptions = {}): Promise<BoardUsers> {
  const time = Tabs.onDisk(seed);
  time.delayMs = 10;
  const errors = time.catchErrors();
  const voter = await time.opened(time.open(0).create(machine, signalingUrl, { autopilot: false }));
  const links = [hostId(0)];

  async function join(name: string, number: number): Promise<BoardUser> {
    const browser = new TestBrowser(time, number);
    const database = new KeptDatabase({ host: hostId(number), keys });
    const own = browser.linkId(0);
    links.push(own);
    const group = await time.opened(
      browser.openOn(database).join(machine, decodeInvite(voter.invite), { autopilot: false }),
    );
    const page = new VirtualPages().open(new ProcessClock(time.clock.queue));
    const tracker = trackerOf(group as unknown as SomeGroup, { ...syncOptions, ...options } as SomeOptions, page);
    const setOnline = (isOnline: boolean): void => {
      for (const other of links.filter((link) => link !== own))
        time.network[isOnline ? 'connect' : 'disconnect'](own, other);
    };
    return new BoardUser(name, { group, sync: tracker as SyncTracker<Command, Command>, database, setOnline });
  }

  const ann = await join('Ann', 1);
  const ben = await join('Ben', 2);
  const settle = (): Promise<void> => time.pass(3000);
  await settle();
  onTestFinished(() => expect(errors).toEqual([]));
  return { time, voter, ann, ben, settle };
}
