/**
 * Tells a user that `openFromUrl` has created this group, because the last one at its address is gone, or was at an
 * address with another query.
 */
import { earlierKey, earlierOpeners, successorKey } from '../browser/kept-text.ts';
import type { SyncContext } from './context.ts';
import type { SyncNotice } from './types.ts';

export function successorNotices(context: SyncContext): SyncNotice[] {
  const { environment, group, texts } = context;
  const goneKey = successorKey(group.id);
  const key = [goneKey, earlierKey(group.id)].find((it) => environment.sessionStorage.get(it) !== null);
  if (key === undefined) return [];
  const dismiss = context.action(texts.dismiss, () => {
    environment.sessionStorage.delete(key);
    context.changed();
  });
  if (key === goneKey) return [{ id: 'address', kind: 'address', text: texts.lastGroupGone, actions: [dismiss] }];
  if (!earlierOpeners.has(group.id)) return [];
  const open = context.action(texts.openEarlierGroup, () => earlierOpeners.get(group.id)?.());
  return [{ id: 'address', kind: 'address', text: texts.earlierGroup, actions: [open, dismiss] }];
}
