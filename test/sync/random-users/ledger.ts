/** What the random test knows of each text that a user has written, and the faults that it has found. */
import assert from 'node:assert/strict';
import type { BrowserProfile } from './browser-profile.ts';
import { Journal } from './journal.ts';

export type FaultKind =
  | 'remains after an erasure in a browser'
  | 'remains after an erasure on the server'
  | 'remains after a sign-out'
  | 'remains after forgetting'
  | 'remains after a change of user'
  | 'remains after discarding the copies'
  | 'remains after a deletion on the server'
  | 'deleted without a promise'
  | 'erased without a notice'
  | 'never offered'
  | 'copy called empty'
  | 'copy unreadable'
  | 'falsely saved'
  | 'false alarm'
  | 'shown to another user'
  | 'sent as another user'
  | 'applied twice'
  | 'applied out of order'
  | 'missing in the history';

/** The tab in which a text is typed or sent. */
interface Writer {
  readonly name: string;
  readonly profile: BrowserProfile;
  readonly user: string | null;
  readonly endedAt: number;
}

export interface Written {
  /** Unique, and no part of another text. */
  readonly text: string;
  readonly user: string;
  readonly tab: Writer;
  readonly at: number;
  /** The users who have knowingly sent it. */
  readonly senders: Set<string>;
  /** Where its browser last had it. In `sending`, it can still reach the group without a further click. */
  place: 'draft' | 'sending' | 'kept' | 'applied';
  /** Whether it has reached a disk. A crash may lose only the others. */
  isDurable: boolean;
  /** Whether a user has sent it again although it may have been saved. */
  mayRepeat: boolean;
  /** The texts that its tab showed as pending when she submitted it. */
  follows: readonly string[];
  /** Whether it has been sent by another step than its submission. */
  isResent: boolean;
  /** Why its browser need not keep it any longer. */
  released: string | null;
}

export interface Erasure {
  readonly startedAt: number;
  readonly endedAt: number;
  /** What no member may store once it has caught up. A text leaves this set if a user sends it again. */
  readonly texts: Set<string>;
  /** Whether a rollback has restored an earlier backup. */
  isUndone: boolean;
}

export class Ledger extends Journal<FaultKind> {
  readonly erasures: Erasure[] = [];
  readonly erasedUsers: Set<string> = new Set();
  readonly #written = new Map<string, Written>();

  get all(): Written[] {
    return [...this.#written.values()];
  }

  get texts(): string[] {
    return [...this.#written.keys()];
  }

  add(tab: Writer, place: 'draft' | 'sending'): Written {
    const text = `<text ${this.#written.size + 1}>`;
    const user = tab.user ?? assert.fail('the tab has no user');
    const rest = {
      senders: new Set([user]),
      isDurable: false,
      mayRepeat: false,
      follows: [],
      isResent: false,
      released: null,
    };
    const written = { text, user, tab, place, at: this.now, ...rest };
    this.#written.set(text, written);
    return written;
  }

  /** Returns the text that a label or a quote contains. */
  find(words: string | undefined): Written | undefined {
    return this.#written.get(/<text \d+>/.exec(words ?? '')?.[0] ?? '');
  }

  /** Notes that a user sends a text which was a draft, a kept change or a lost one. */
  sendAgain(written: Written, tab: Writer): void {
    written.place = 'sending';
    written.isResent = true;
    if (tab.profile !== written.tab.profile) written.released ??= 'another browser has added it';
    for (const { texts } of this.erasures) texts.delete(written.text);
  }
}
