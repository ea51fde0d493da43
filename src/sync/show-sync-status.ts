/** `showSyncStatus`, which connects a store to the default view. Its declaration needs no DOM types. */
import { validator } from '../arguments.ts';
import type { ReadableStore } from '../observable.ts';
import type { SyncStatus } from './types.ts';
import { StatusView } from './view/status-view.ts';

const validateStore = /* @__PURE__ */ validator('the result of `trackSync` or `explainFailure`', (given) => {
  const store = given as ReadableStore<SyncStatus>;
  return typeof store.subscribe === 'function' && Array.isArray(store.getSnapshot().notices);
});

/**
 * Renders the status line and the notices, and returns a function that removes them. It inserts no markup and no inline
 * style. The stylesheet `flotilla/sync-status.css` is optional.
 * @param store the result of `trackSync` or `explainFailure`
 * @param element a DOM element, whose content is replaced, including an earlier view
 * @throws RaftError INVALID_ARGUMENT, also if `element` is null
 */
export function showSyncStatus(store: ReadableStore<SyncStatus>, element: object | null): () => void {
  validateStore(store, 'store');
  const view = new StatusView(element);
  const unsubscribe = store.subscribe((status) => view.render(status));
  view.removed.addEventListener('abort', () => unsubscribe());
  return () => view.remove();
}
