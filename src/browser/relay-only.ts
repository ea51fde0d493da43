/** Remembers that a page of this origin hides IP addresses, for the connections of a sign-out, which has no host. */
import { originStorage } from './web-storage.ts';

const key = 'flotilla.relay-only';

export function noteRelayOnly(): void {
  originStorage.set(key, '');
}

export const isRelayOnly = (): boolean => originStorage.get(key) !== null;
