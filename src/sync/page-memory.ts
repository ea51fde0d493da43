/** Holds what a page has of its groups that is not on disk. Each `SyncEnvironment` has one such memory. */
import type { GroupId } from '../ids.ts';
import type { GroupMemory, PageMemory } from './environment.ts';

export function createPageMemory(): PageMemory {
  const groups = new Map<GroupId, Map<string, GroupMemory>>();
  return {
    of(host, group, user) {
      const owner = `${host} ${user ?? ''}`;
      const owners = groups.get(group) ?? new Map<string, GroupMemory>();
      const memory: GroupMemory = owners.get(owner) ?? {
        rows: new Map(),
        taken: new Set(),
        drafts: new Map(),
        onErased: new Set(),
      };
      groups.set(group, owners.set(owner, memory));
      return memory;
    },
    all: () => [...groups.values()].flatMap((owners) => [...owners.values()]),
    erase(group) {
      // Trackers hold these objects, so empty them in place.
      for (const { rows, taken, drafts, onErased } of groups.get(group)?.values() ?? []) {
        rows.clear();
        taken.clear();
        drafts.clear();
        for (const listener of onErased) listener();
        onErased.clear();
      }
    },
    reloadGuards: new Set(),
  };
}
