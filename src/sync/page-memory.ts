/** Holds what a page has of its groups that is not on disk. Each `SyncEnvironment` has one such memory. */
import type { GroupId, HostId } from '../ids.ts';
import type { GroupMemory, PageMemory } from './environment.ts';

export function createPageMemory(): PageMemory {
  const groups = new Map<GroupId, Map<HostId, GroupMemory>>();
  return {
    of(host, group) {
      const hosts = groups.get(group) ?? new Map<HostId, GroupMemory>();
      const memory: GroupMemory = hosts.get(host) ?? { rows: new Map(), taken: new Set(), drafts: new Map() };
      groups.set(group, hosts.set(host, memory));
      return memory;
    },
    all: () => [...groups.values()].flatMap((hosts) => [...hosts.values()]),
    erase(group) {
      // Trackers hold these objects, so empty them in place.
      for (const { rows, taken, drafts } of groups.get(group)?.values() ?? []) {
        rows.clear();
        taken.clear();
        drafts.clear();
      }
    },
    reloadGuards: new Set(),
  };
}
