/** What the sync status needs from a page. `page-environment.ts` implements it, and tests do so in virtual time. */
import type { LastUser, TextStorage } from '../browser/kept-text.ts';
import type { Clock } from '../clock.ts';
import type { GroupId, HostId, PersonId } from '../ids.ts';
import type { ItemStamp } from '../storage/erasure-mark.ts';
import type { KeptRow } from '../storage/kept-table.ts';
import type { DraftText } from './types.ts';

export type { TextStorage };

/** What one tab tells the others about a group. Tabs of 0.9.0 neither send nor read these. */
export type TabNote =
  | { readonly kind: 'clock-wanted' }
  /** The tab waits for the others to pause, so that it can switch users. */
  | { readonly kind: 'switch-wanted' }
  /** How far this computer's clock is ahead of the server's. */
  | { readonly kind: 'clock'; readonly aheadMs: number }
  /** The tab waits for a draft's lock. `isOwn` means that it has shown the draft before, as before a reload. */
  | { readonly kind: 'draft-wanted'; readonly id: string; readonly isOwn: boolean };

export type PageEvent =
  /** `suspend` and `resume` are `pagehide` and `pageshow`. `fields` means that `EditedFields.count` has changed. */
  | { readonly kind: 'visibility' | 'online' | 'focus' | 'suspend' | 'resume' | 'fields' }
  /** Another tab has changed `localStorage`. */
  | { readonly kind: 'storage'; readonly key: string; readonly isDeleted: boolean }
  /** Another tab has called `broadcast` with a note. */
  | { readonly kind: 'note'; readonly group: GroupId; readonly note: TabNote }
  /** Another tab has called `broadcast` without one. */
  | { readonly kind: 'broadcast'; readonly group: GroupId };

/** The form fields that the user has edited, outside `data-reload-safe`. Their values are never kept. */
export interface EditedFields {
  count(): number;
  /** Also true for what only may be input, such as an earlier step of a form, or a control that cannot be read. */
  mayHaveInput(): boolean;
  /** Whether the running event is that of a field that loses the focus. */
  isBlurring(): boolean;
  /** Reports whether a shown status is `blocked`. A form that disappears with a block counts until the block ends. */
  setBlocked(status: object, isBlocked: boolean): void;
  /** Reports the outcome of `submit`. If it has accepted the command, the form or field that caused it is done. */
  submitted(isAccepted: boolean, command: unknown): void;
}

/** What a page has of a group that is not on disk. It outlasts the `Group`, so that reopening loses nothing. */
export interface GroupMemory {
  readonly rows: Map<string, KeptRow>;
  readonly taken: Set<string>;
  /** By id, with the stamp of the last keystroke. */
  readonly drafts: Map<string, DraftText & ItemStamp & { readonly index: number }>;
  /** Set only if Web Storage lacks it. */
  lastUser?: LastUser | undefined;
  /** Called once after `erase` has emptied this memory. */
  readonly onErased: Set<() => void>;
}

/** What all trackers and failure views of one page share. */
export interface PageMemory {
  /** Returns the same object for the same arguments. A stopped tracker can still write, so no two users share one. */
  of(host: HostId, group: GroupId, user?: PersonId): GroupMemory;
  all(): readonly GroupMemory[];
  erase(group: GroupId): void;
  /** Erases what a host's other users have left of a group, and never lists what their trackers write later (P25). */
  eraseOthers(host: HostId, group: GroupId, user: PersonId): void;
  /** Each returns true while a reload would lose something. */
  readonly reloadGuards: Set<() => boolean>;
}

export interface Reloads {
  /** How often this tab had reloaded for a build when the page loaded. */
  count(build: string): number;
  /** The milliseconds since the page loaded. */
  pageAgeMs(): number;
  /** Counts the reload, and starts it. */
  reload(build: string): void;
  /** Asks with the browser's own dialog. */
  confirm(question: string): boolean;
  /** Names the build at `address`, or resolves with false if this page has it. Rejects if the site sends no page. */
  findBuild(address: string): Promise<string | false>;
}

/** How a user takes a link or a file out of a page. */
export interface LinkOutlets {
  /** Returns `address`, or else the page's, with a link's fragment. */
  addressOf(link: string, address?: string): string;
  copy(address: string): Promise<void>;
  /** Resolves with false if the user cancels. Absent without the Web Share API. */
  readonly share?: (address: string) => Promise<boolean>;
  download(name: string, content: string | Blob): void;
  /** Returns what opens this page with a new group in a new tab; null unless its address has that of `group`. */
  newGroup(group: GroupId): (() => void) | null;
}

export interface SyncEnvironment {
  /** The page's clock. That of a group ends with its host. */
  readonly clock: Clock;
  /** `location.host`; null outside a browser. */
  readonly siteHost: string | null;
  readonly localStorage: TextStorage;
  readonly sessionStorage: TextStorage;
  readonly fields: EditedFields;
  readonly reloads: Reloads;
  readonly memory: PageMemory;
  /** Absent outside a window. */
  readonly outlets?: LinkOutlets;
  isHidden(): boolean;
  randomId(): string;
  /**
   * Requests a lock among this browser's tabs, which a crash releases. Resolves with the function that releases it, or
   * with null once the request is withdrawn. Without Web Locks, it excludes only callers in this page.
   * @param wait the milliseconds after which to withdraw the request, or a signal that withdraws it
   * @param mode `shared` excludes only the exclusive holders in other tabs
   */
  lock(name: string, wait: number | AbortSignal, mode?: 'shared'): Promise<(() => void) | null>;
  /**
   * Sends a note to the other tabs, or else tells them to read a group's kept changes and copies again. Safety never
   * depends on its arrival.
   */
  broadcast(group: GroupId, note?: TabNote): void;
  listen(listener: (event: PageEvent) => void, signal: AbortSignal): void;
}
