/** An `RTCPeerConnection` without a network, whose events a test fires in any order. */

export class FakeChannel {
  readyState = 'connecting';
  binaryType = 'blob';
  onopen?: () => void;
  onclose?: () => void;
  onerror?: (event: { readonly error: Error }) => void;
  onmessage?: (event: { readonly data: unknown }) => void;

  open(): void {
    this.readyState = 'open';
    this.onopen?.();
  }

  close(): void {
    this.readyState = 'closed';
    this.onclose?.();
  }
}

export const offer = { type: 'offer', sdp: 'a=fingerprint:sha-256 0A:0A\r\n' } as const;
export const answer = { type: 'answer', sdp: 'a=fingerprint:SHA-256 0b:0b\r\n' } as const;

export class FakePeerConnection extends EventTarget {
  readonly channels: Map<number, FakeChannel> = new Map();
  readonly candidates: RTCIceCandidateInit[] = [];
  stats: readonly object[] = [];
  connectionState = 'new';
  iceConnectionState = 'new';
  iceGatheringState = 'new';
  localDescription: RTCSessionDescriptionInit | null = null;
  remoteDescription: RTCSessionDescriptionInit | null = null;
  currentLocalDescription: RTCSessionDescriptionInit | null = null;
  currentRemoteDescription: RTCSessionDescriptionInit | null = null;
  onicecandidate?: (event: { readonly candidate: RTCIceCandidateInit | null }) => void;
  onconnectionstatechange?: () => void;

  createDataChannel(_label: string, { id }: { readonly id: number }): FakeChannel {
    const channel = new FakeChannel();
    this.channels.set(id, channel);
    return channel;
  }

  createOffer(): Promise<RTCSessionDescriptionInit> {
    return Promise.resolve({ ...offer });
  }

  createAnswer(): Promise<RTCSessionDescriptionInit> {
    return Promise.resolve({ ...answer });
  }

  async setLocalDescription(description: RTCSessionDescriptionInit): Promise<void> {
    this.localDescription = await Promise.resolve(description);
  }

  async setRemoteDescription(description: RTCSessionDescriptionInit): Promise<void> {
    if (description.sdp === '') throw new Error('invalid description');
    this.remoteDescription = await Promise.resolve(description);
  }

  addIceCandidate(candidate: RTCIceCandidateInit): Promise<void> {
    if (this.remoteDescription === null) return Promise.reject(new Error('no remote description'));
    this.candidates.push(candidate);
    return Promise.resolve();
  }

  getStats(): Promise<readonly object[]> {
    return Promise.resolve(this.stats);
  }

  /** Changes fields, and fires the event that announces the change. */
  change(event: string, fields: Partial<FakePeerConnection>): void {
    Object.assign(this, fields);
    this.dispatchEvent(new Event(event));
    if (event === 'connectionstatechange') this.onconnectionstatechange?.();
  }

  close(): void {
    this.connectionState = 'closed';
    queueMicrotask(() => {
      for (const channel of this.channels.values()) channel.close();
    });
  }
}
