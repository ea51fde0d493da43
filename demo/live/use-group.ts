/** Hooks for a group that may belong to a frame, or be missing while that frame is closed. */
import type { GroupStatus } from 'flotilla';
import { useCallback, useSyncExternalStore } from 'react';
import type { DemoGroup } from './class-presence.ts';
import type { Table } from './machine.ts';

const noTable: Table = {};
const noSubscription = (): void => undefined;

export function useTable(group: DemoGroup | null): Table {
  const subscribe = useCallback((changed: () => void) => group?.subscribe(changed) ?? noSubscription, [group]);
  return useSyncExternalStore(subscribe, () => group?.getSnapshot() ?? noTable);
}

export function useStatus(group: DemoGroup): GroupStatus {
  const subscribe = useCallback((changed: () => void) => group.on('status', changed), [group]);
  return useSyncExternalStore(subscribe, () => group.status());
}
