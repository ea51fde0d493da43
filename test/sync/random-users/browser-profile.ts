/** What the tabs of one simulated browser share: its storage, locks, channels and network, and who is signed in. */
import { IDBFactory } from 'fake-indexeddb';
import { Computer, type SimProcess } from '../../../toolkit/world/scheduler.ts';
import { SimChannels, SimLocks } from '../../../toolkit/world/tab-apis.ts';
import { originRows } from '../../storage/origin-rows.ts';
import type { RawRow } from '../../storage/raw-search.ts';

export type StoredItems = Record<string, string>;

/** What the other tabs of a browser use of a page. */
interface OpenWindow {
  readonly session: StoredItems;
  readonly process: SimProcess;
  emit(type: string, fields: object): void;
}

export class BrowserProfile {
  readonly name: string;
  readonly computer: Computer = new Computer();
  readonly indexedDB: IDBFactory = new IDBFactory();
  readonly localStorage: StoredItems = {};
  readonly locks: SimLocks = new SimLocks();
  readonly channels: SimChannels = new SimChannels();
  readonly windows: Set<OpenWindow> = new Set();
  /** Whose credential its pages send. */
  user: string;

  constructor(name: string, user: string) {
    this.name = name;
    this.user = user;
  }

  /** Everything that it stores, with the `sessionStorage` of each open tab. */
  rows(): Promise<RawRow[]> {
    const sessionStorage = [...this.windows].map(({ session }) => session);
    return originRows({ indexedDB: this.indexedDB, localStorage: this.localStorage, sessionStorage });
  }
}
