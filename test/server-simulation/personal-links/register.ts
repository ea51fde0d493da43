/**
 * The model of the plan `personal-links`: who has typed each command, and whose each browser and link is. It records
 * what the people have done, and never asks the library which devices are links.
 */
import type { UserEntry } from '../../../src/group/users.ts';
import type { HostId, PersonId } from '../../../src/ids.ts';
import { isSealed } from '../model/readings.ts';
import type { Report } from '../report.ts';
import type { Note } from './builds.ts';

export class User {
  readonly name: string;
  /** Null until she has joined. */
  id: PersonId | null = null;
  role: string;
  isRemoved = false;
  /** Her links, her first browser, and the browsers in which she has confirmed a link that had not ended. */
  readonly devices: Set<HostId> = new Set();
  /** The link that she has saved last. */
  link: SavedLink | null = null;

  constructor(name: string, role: string) {
    this.name = name;
    this.role = role;
  }
}

export interface SavedLink {
  readonly user: User;
  readonly text: string;
  readonly device: HostId;
}

/** A link ends when its replacement or its user's removal is acknowledged. */
export const hasEnded = (link: SavedLink): boolean => link.user.isRemoved || link.user.link !== link;

export class Register {
  readonly users: User[] = [];
  readonly links: SavedLink[] = [];
  readonly #authors = new Map<string, User>();
  /** The commands that must remain, in the order of their acknowledgements. */
  readonly #acknowledged: string[] = [];
  /** The commands that somebody has read as sealed. A merge can run them again, but never unsealed. */
  readonly #sealed = new Set<string>();
  readonly #report: Report;

  readonly #mayBeUnsealed: boolean;

  /** @param mayBeUnsealed whether the previous release writes the group's first command */
  constructor(report: Report, mayBeUnsealed: boolean) {
    this.#mayBeUnsealed = mayBeUnsealed;
    this.#report = report;
  }

  get acknowledged(): readonly string[] {
    return [...this.#acknowledged];
  }

  newCommand(author: User): string {
    const text = `note ${this.#authors.size + 1}`;
    this.#authors.set(text, author);
    return text;
  }

  acknowledge(text: string): void {
    this.#acknowledged.push(text);
    this.#report.count('write acknowledged');
  }

  /** The group deliberately continues from a copy that is only known to have the commands `kept`. */
  rollBackTo(kept: readonly string[]): void {
    for (const _ of this.#acknowledged.splice(kept.length)) this.#report.count('write exempted: deliberate rollback');
  }

  saveLink(link: SavedLink): void {
    this.links.push(link);
    link.user.link = link;
    link.user.devices.add(link.device);
  }

  /** @param expected the commands that were acknowledged before the read began */
  checkNotes(reader: string, notes: readonly Note[], expected: readonly string[]): void {
    const report = this.#report;
    const texts = new Set(notes.map(({ text }) => text));
    if (texts.size < notes.length) report.fail('durability', `${reader} reads a command twice`);
    for (const text of expected) if (!texts.has(text)) report.fail('durability', `${reader} does not read ${text}`);
    for (const { text, author } of notes) {
      const user = this.#authors.get(text);
      if (user?.id !== author) report.fail('rights', `${text} of ${user?.name} is attributed to ${author}`);
    }
    this.checkSeal(reader, notes);
    report.count('read');
  }

  checkSeal(reader: string, notes: readonly Note[]): void {
    const report = this.#report;
    for (const [i, { text, reading }] of notes.entries()) {
      const previous = notes[i - 1]?.reading;
      if (isSealed(reading)) {
        if (previous && !isSealed(previous)) report.count('group sealed after unsealed commands');
        this.#sealed.add(text);
      } else if (this.#sealed.has(text) || !this.#mayBeUnsealed) {
        report.fail('one-outcome', `${reader} reads that ${text} has run unsealed`);
      } else report.count('unsealed command');
    }
  }

  /** Checks the users that a page lists after a read, while no change of permissions is in flight. */
  checkUsers(reader: string, listed: readonly UserEntry[]): void {
    const fail = (problem: string): void => this.#report.fail('rights', `${reader} lists ${problem}`);
    for (const { id, role, devices } of listed.filter((entry) => entry.role !== 'server')) {
      const user = this.users.find((each) => each.id === id);
      if (user === undefined) {
        fail(`the stranger ${id} as ${role}`);
        continue;
      }
      if (user.isRemoved) fail(`${user.name}, who was removed`);
      if (role !== user.role) fail(`${user.name} as ${role} instead of ${user.role}`);
      // The model has one id for each browser, so this also finds a second device of one browser.
      for (const device of devices) if (!user.devices.has(device)) fail(`${device} as a device of ${user.name}`);
      if (this.links.some((link) => hasEnded(link) && devices.includes(link.device)))
        fail(`an ended link of ${user.name}`);
      if (user.link !== null && !devices.includes(user.link.device)) fail(`${user.name} without the valid link`);
    }
  }
}
