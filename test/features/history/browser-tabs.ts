/** One virtual browser whose tabs differ in their history. */
import { expect, onTestFinished, vi } from 'vitest';
import { createHistory } from '../../../src/features/history/history-feature.ts';
import { unsupportedHistory } from '../../../src/group/history.ts';
import type { HistoryRecord, HistoryStore } from '../../../src/storage/history-store.ts';
import { memberCode } from '../../../toolkit/testing/virtual/virtual-member.ts';
import { type Edit, openNotes, type Page } from './notes.ts';

/** Creates the history feature of a tab. */
export type TabCode = typeof createHistory;

/** What a test can do to the stored history, and what it has seen of it. */
export interface Disk {
  /** Runs before each write that adds a state, with the number of the tab. The write waits for it. */
  beforeState: (tab: number) => Promise<unknown> | undefined;
  records: () => Promise<HistoryRecord[]>;
  /** How many states the tabs have written. */
  states: number;
  /** How many of those writes their tab has withdrawn when the transaction started. */
  withdrawn: number;
  /** How many writes of any kind the tabs have made. */
  writes: number;
  /** Deletes the group and stores it again, as a sign-out and the next sign-in do in a tab of any release. */
  replaceGroup: () => Promise<void>;
}

type Cluster = Awaited<ReturnType<typeof openNotes>>['cluster'];

export interface BrowserTabs {
  readonly cluster: Cluster;
  readonly disk: Disk;
  /** The primary tab. */
  readonly a: Page;
  readonly b: Page;
  readonly c: Page;
  /** Commits each edit, and lets a pause follow it. */
  readonly edit: (page: Page, ...edits: Edit[]) => Promise<void>;
}

export const today: TabCode = createHistory;
export const withoutOption: TabCode = () => ({ history: unsupportedHistory('the option') });

function observed(store: HistoryStore, disk: Disk, tab: number): HistoryStore {
  disk.records = () => store.list();
  return {
    ...store,
    async write(change, mayWrite) {
      const hasState = change.put.some(({ data }) => data !== undefined);
      if (hasState) await disk.beforeState(tab);
      if (hasState && !mayWrite()) disk.withdrawn++;
      const isWritten = await store.write(change, mayWrite);
      if (hasState && isWritten) disk.states++;
      if (isWritten) disk.writes++;
      return isWritten;
    },
  };
}

/** Opens a tab for each code. A tab that is opened or reloaded later has today's code and the option. */
export async function openTabs(
  codes: readonly TabCode[],
  options: Parameters<typeof openNotes>[0] = {},
): Promise<BrowserTabs> {
  const disk: Disk = {
    beforeState: () => undefined,
    records: () => Promise.resolve([]),
    states: 0,
    withdrawn: 0,
    writes: 0,
    replaceGroup: () => expect.fail(),
  };
  let opened = 0;
  const create: TabCode = (context, generation) => {
    const tab = opened++;
    const { database } = context.platform;
    const { history } = database;
    if (typeof history !== 'function') return expect.fail();
    disk.replaceGroup = async () => {
      await database.removeGroup(context.record.group);
      await database.addGroup(context.record);
    };
    Object.assign(database, { history: () => observed(history(context.record.group), disk, tab) });
    const feature = (codes[tab] ?? today)(context, generation);
    Object.assign(database, { history });
    return feature;
  };
  const loading = vi.spyOn(memberCode, 'history').mockResolvedValue({ createHistory: create });
  onTestFinished(() => loading.mockRestore());
  const { cluster, a, b } = await openNotes({ members: codes.length, tabs: codes.length, ...options });
  async function edit(page: Page, ...edits: Edit[]): Promise<void> {
    for (const each of edits) {
      await page.propose(each);
      await cluster.advance(2200);
    }
  }
  return { cluster, disk, a, b, c: cluster.members[2] ?? b, edit };
}
