/** Tells a user that `openFromUrl` has created this group, because the last one at its address is gone. */
import { successorKey } from '../browser/kept-text.ts';
import type { SyncContext } from './context.ts';
import type { SyncNotice } from './types.ts';

export function successorNotices(context: SyncContext): SyncNotice[] {
  const { environment, group, texts } = context;
  const key = successorKey(group.id);
  if (environment.sessionStorage.get(key) === null) return [];
  const dismiss = context.action(texts.dismiss, () => {
    environment.sessionStorage.delete(key);
    context.changed();
  });
  return [{ id: 'address', kind: 'address', text: texts.lastGroupGone, actions: [dismiss] }];
}
