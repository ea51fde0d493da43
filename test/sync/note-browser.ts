/** One browser in virtual time whose tabs track a group of notes, for the tests of drafts and updates. */
import type { Group } from '../../src/group/group.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { MemoryDatabase } from '../../src/storage/memory.ts';
import type { SomeGroup, SomeOptions } from '../../src/sync/context.ts';
import { trackerOf } from '../../src/sync/tracker.ts';
import type { SyncOptions, SyncTracker } from '../../src/sync/types.ts';
import { ProcessClock } from '../../toolkit/world/process-clock.ts';
import { TestBrowser } from '../host/browser.ts';
import { hostId, keys, signalingUrl, Tabs } from '../host/tabs.ts';
import { KeptDatabase } from './kept-database.ts';
import { type VirtualPage, VirtualPages } from './virtual-page.ts';

type Notes = Partial<Record<string, string>>;
/** Null removes the note. */
type SetNote = readonly [field: string, text: string | null];
type NoteOptions = SyncOptions<Notes, SetNote>;

const initial: Notes = { title: '' };
const notes = defineMachine({
  name: 'notes',
  initial,
  apply(state: Notes, [field, text]: SetNote) {
    if (text === 'Too long') throw new Error('Shorten it.');
    const { [field]: _earlier, ...others } = state;
    return { state: text === null ? others : { ...others, [field]: text }, result: null };
  },
});

const drafts: NoteOptions['drafts'] = {
  command: ({ field, text }, state) => (state[field] === text ? null : [field, text]),
  value: (field, state) => state[field],
};

export interface NoteTab {
  readonly page: VirtualPage;
  readonly group: Group<Notes, SetNote, null>;
  readonly sync: SyncTracker<unknown>;
  crash(): void;
}

export class NoteBrowser {
  readonly tabs: Tabs = new Tabs();
  readonly pages: VirtualPages = new VirtualPages();
  database: MemoryDatabase = new KeptDatabase({ host: hostId(0), keys });
  readonly #browser = new TestBrowser(this.tabs, 0);
  #invite: string | undefined;

  newPage(session?: Map<string, string>): VirtualPage {
    return this.pages.open(new ProcessClock(this.tabs.clock.queue), session);
  }

  async open(page: VirtualPage = this.newPage(), options: NoteOptions = {}): Promise<NoteTab> {
    const host = this.#browser.openOn(this.database, this.#browser.tabs.length);
    const group = await this.tabs.outcome(
      this.#invite === undefined
        ? host.create(notes, signalingUrl, { outbox: true })
        : host.join(notes, decodeInvite(this.#invite), { outbox: true }),
    );
    this.#invite = group.invite;
    const sync = trackerOf(group as unknown as SomeGroup, { drafts, ...options } as SomeOptions, page);
    await this.tabs.pass(3000);
    const crash = (): void => {
      page.crash();
      host.close();
    };
    return { page, group, sync, crash };
  }

  storedDrafts(): string[] {
    const items = [...this.pages.stored].filter(([key]) => key.startsWith('draft '));
    return items.map(([, json]) => (JSON.parse(json) as { text: string }).text);
  }
}
