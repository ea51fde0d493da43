/** The default view under a strict Content Security Policy. The test supplies the status, and ends each action. */
import { showSyncStatus } from '../../src/sync/show-sync-status.ts';
import '../../src/sync/sync-status.css';
import type { SyncStatus } from '../../src/sync/types.ts';
import type { PlainStatus } from '../sync-notices.ts';

declare global {
  var syncView: {
    readonly set: (status: PlainStatus) => void;
    readonly show: (element: Element | null) => () => void;
    readonly listeners: ReadonlySet<unknown>;
    /** The notice's id, the action's label and the ticked choices of each call of `run`. */
    readonly runs: string[][];
    finish: (failure: string | undefined) => void;
  };
}

let status: SyncStatus = { state: 'blocked', notices: [], labels: {} };
const listeners = new Set<(status: SyncStatus) => void>();

function subscribe(listener: (status: SyncStatus) => void): () => void {
  listeners.add(listener);
  listener(status);
  return () => listeners.delete(listener);
}

function run(...call: string[]): Promise<string | undefined> {
  syncView.runs.push(call);
  return new Promise((resolve) => void (syncView.finish = resolve));
}

globalThis.syncView = {
  set(plain) {
    const notices = plain.notices.map((notice) => ({
      ...notice,
      actions: notice.actions.map((action) => ({
        ...action,
        run: (ticked: readonly string[] = []) => run(notice.id, action.label, ...ticked),
      })),
    }));
    status = { ...plain, notices };
    for (const listener of listeners) listener(status);
  },
  show: (element) => showSyncStatus({ subscribe, getSnapshot: () => status }, element),
  listeners,
  runs: [],
  finish: () => undefined,
};
syncView.show(document.querySelector('#status'));
