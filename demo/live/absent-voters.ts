/**
 * Finds and names the voters that a page has no contact with. `status().absent` has their last names, but a store
 * saves those only from time to time, so this browser also stores each voter's name as soon as it is known.
 */
import type { NodeId } from 'flotilla';
import { z } from 'zod/v3';
import { browserStorage } from '../shared/page-storage.ts';
import type { DemoGroup } from './class-presence.ts';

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
  #unnamed = 0;

  /** Stores the names of the voters that are present, and returns the others with their last names. */
  update(group: DemoGroup, present: ReadonlyMap<NodeId, string>): ReadonlyMap<NodeId, string> {
    const now = performance.now();
    const absent = new Map<NodeId, string>();
    const lastSeen = new Map(group.status().absent.map(({ id, name }) => [id, name]));
    for (const { id } of group.members.list.filter(({ kind }) => kind === 'voter')) {
      const since = this.#knownSince.get(id) ?? now;
      this.#knownSince.set(id, since);
      const name = present.get(id);
      if (name !== undefined) this.#remember(id, name);
      else if (now - since >= graceMs) absent.set(id, this.#names.get(id) ?? lastSeen.get(id) ?? this.#inventName(id));
    }
    return absent;
  }

  #inventName(id: NodeId): string {
    const name = `Device ${++this.#unnamed}`;
    this.#names.set(id, name);
    return name;
  }

  #remember(id: NodeId, name: string): void {
    if (this.#names.get(id) === name) return;
    this.#names.set(id, name);
    browserStorage.setItem(storageKey, JSON.stringify([...readNames().set(id, name)].slice(-keptNames)));
  }
}
