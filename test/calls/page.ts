/** The browser's globals that the library uses, in Node. A test can remove some of them. */
import 'fake-indexeddb/auto';
import { RTCPeerConnection } from 'node-datachannel/polyfill';
import { vi } from 'vitest';
import { WebSocket } from 'ws';
import { instantLocks } from '../transport/tabs/instant-locks.ts';

/** Validates its ICE servers but does not use them, so that no test contacts a STUN server. */
class LocalPeerConnection extends RTCPeerConnection {
  constructor(configuration: ConstructorParameters<typeof RTCPeerConnection>[0]) {
    if (configuration?.iceServers?.length) new RTCPeerConnection(configuration).close();
    super({ ...configuration, iceServers: [] });
  }
}

function storageOfPage(): Pick<Storage, 'getItem' | 'setItem'> {
  const items = new Map<string, string>();
  return { getItem: (key) => items.get(key) ?? null, setItem: (key, value) => void items.set(key, value) };
}

/** Installs the page's globals, with new locks and a new session. Its databases stay. */
export function openPage(): void {
  vi.stubGlobal('navigator', { locks: instantLocks(), userAgent: 'a test' });
  vi.stubGlobal('sessionStorage', storageOfPage());
  vi.stubGlobal('localStorage', storageOfPage());
  vi.stubGlobal('document', Object.assign(new EventTarget(), { visibilityState: 'visible' }));
  vi.stubGlobal('location', { protocol: 'http:' });
  vi.stubGlobal('RTCPeerConnection', LocalPeerConnection);
  vi.stubGlobal('WebSocket', WebSocket);
  vi.stubGlobal('addEventListener', () => undefined);
  vi.stubGlobal('removeEventListener', () => undefined);
}
