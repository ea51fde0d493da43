/**
 * Finds and names the voters that a page has no contact with. Names travel in presence, which ends with a visit, so
 * this browser stores those of its latest voters.
 */
import type { NodeId } from 'flotilla';
import { z } from 'zod';
import { browserStorage } from '../shared/page-storage.ts';

const storageKey = 'flotilla demo voter names';
const storedNames = z.array(z.tuple([z.string(), z.string()]));
const keptNames = 100;
/** How long a voter may take to appear after the page has learned of it. */
const graceMs = 3000;

function readNames(): Map<string, string> {
  try {
    return new Map(storedNames.parse(JSON.parse(browserStorage.getItem(storageKey) ?? '[]')));
  } catch {
    return new Map();
  }
}

export class AbsentVoters {
  readonly #names = readNames();
  readonly #knownSince = new Map<NodeId, number>();

  /** Stores the names of the voters that are present, and returns the others with their last names. */
  update(voters: readonly NodeId[], present: ReadonlyMap<NodeId, string>): ReadonlyMap<NodeId, string> {
    const now = performance.now();
    const absent = new Map<NodeId, string>();
    for (const id of voters) {
      const since = this.#knownSince.get(id) ?? now;
      this.#knownSince.set(id, since);
      const name = present.get(id);
      if (name !== undefined) this.#remember(id, name);
      else if (now - since >= graceMs) absent.set(id, this.#names.get(id) ?? `Device ${id.slice(0, 4)}`);
    }
    return absent;
  }

  #remember(id: NodeId, name: string): void {
    if (this.#names.get(id) === name) return;
    this.#names.set(id, name);
    browserStorage.setItem(storageKey, JSON.stringify([...readNames().set(id, name)].slice(-keptNames)));
  }
}
