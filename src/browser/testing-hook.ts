/**
 * The hook for tests in real tabs. `flotilla/playwright` installs it as a global before the page's scripts run, so that
 * it can observe the groups of any application. In production, it costs one global lookup.
 */
import type { GroupObserver } from '../host/platform.ts';
import type { HostId } from '../ids.ts';
import type { AddLayer } from '../transport/mesh/dialer.ts';

export interface TestingHook extends GroupObserver {
  /** Called before this tab's host opens any link. The host waits for the returned promise. */
  hostOpened(id: HostId): Promise<void>;
  readonly addLayer: AddLayer;
}

export function testingHook(): TestingHook | undefined {
  return (globalThis as Record<symbol, TestingHook | undefined>)[Symbol.for('flotilla.testing')];
}
