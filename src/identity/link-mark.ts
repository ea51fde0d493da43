import type { HostId } from '../ids.ts';

/**
 * Returns whether an id has the ten bits that tell a personal link from a browser. The table has no field for that.
 * A link's key is drawn until it has the mark, and a browser's until it does not. The mark grants nothing.
 */
export const hasLinkMark = (id: HostId): boolean => /^L[A-D]/.test(id);
