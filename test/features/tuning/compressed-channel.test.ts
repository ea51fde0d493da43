/** `CompressedChannel`, on a link whose capacity and progress the test controls. */
import { expect, test, vi } from 'vitest';
import { bootstrapConfiguration } from '../../../src/core/configuration.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { gzip, isCompressing, readAll } from '../../../src/encoding/gzip.ts';
import { CompressedChannel } from '../../../src/features/tuning/compressed-channel.ts';
import type { FeatureContext } from '../../../src/host/feature-context.ts';
import type { AdmittedLink } from '../../../src/host/group-links.ts';
import { isDeliveringUpTo } from '../../../src/member/deliveries.ts';
import type { GroupMessage } from '../../../src/transport/messages.ts';
import { decodeFrame, encodeFrame } from '../../../src/transport/wire/frame-codec.ts';
import { hostId, list, signalingUrl, Tabs } from '../../host/tabs.ts';

async function start() {
  const tabs = new Tabs();
  tabs.isDiskBusy = isCompressing;
  const host = tabs.open(0);
  const { id, memberId } = await tabs.opened(host.create(list, signalingUrl));
  const link = {
    isFull: false,
    kinds: [] as string[],
    sentBytes: 0,
    pendingBytes: 0,
    encode: encodeFrame,
    decode: decodeFrame,
    refuse: vi.fn(),
    bufferedBytes: () => link.pendingBytes,
    progress: () => ({ sentBytes: link.sentBytes, pendingBytes: link.pendingBytes }),
    send(frame: Uint8Array): boolean {
      if (link.isFull) return false;
      link.kinds.push(decodeFrame(frame).message.kind);
      link.sentBytes += frame.byteLength;
      link.pendingBytes += frame.byteLength;
      return true;
    },
  };
  const dispatch = vi.fn(() => true);
  const replica = {
    connections: { dispatch },
    record: { group: id },
    member: { id: memberId },
    traffic: { sent: () => undefined },
  };
  const context = { platform: { clock: tabs.clock }, replicas: { networked: replica } } as unknown as FeatureContext;
  const channel = new CompressedChannel(context, { link, admission: { member: memberId } } as unknown as AdmittedLink);
  const route = { from: memberId, to: memberId };
  const configuration = bootstrapConfiguration([memberId]);
  const snapshot = { index: 1, term: 1, configuration, id: 'a'.repeat(32), bytes: 60_000, checksum: 0 };
  const send = (message: GroupMessage): boolean => channel.send(encodeFrame(id, message), 'bulk', message);
  const chunk: GroupMessage = { kind: 'SnapshotCopy', ...route, snapshot, offset: 0, data: new Uint8Array(60_000) };
  const other: GroupMessage = { kind: 'CopySnapshot', ...route, after: 0, held: null };
  const compressed = await readAll(gzip([encodeFrame(id, chunk)]));
  return {
    dispatch,
    /** Sends a large proposal over a new channel to the member `to`. */
    propose(to: NodeId): void {
      const peer = { link, admission: { member: to } } as unknown as AdmittedLink;
      const frame = encodeFrame(id, chunk);
      new CompressedChannel(context, peer).send(frame, 'bulk', { kind: 'Propose' } as GroupMessage);
    },
    memberId,
    receiveChunk: () => channel.expand(compressed),
    receiveOther: (bytes: number) => channel.holdBack(other, { bytes, lane: 'bulk' }),
    tabs,
    link,
    channel,
    sendChunk: () => send(chunk),
    sendOther: () => send(other),
  };
}

test('bulk messages wait for an earlier chunk and for a full link, up to the high-water mark', async () => {
  const { tabs, link, sendChunk, sendOther } = await start();
  link.isFull = true;
  expect([sendChunk(), sendOther()]).toEqual([true, true]);
  expect(Array.from({ length: 5 }, sendChunk)).toEqual([true, true, true, true, false]);
  await tabs.until(() => tabs.clock.now() > 1000, 'the compression and some retries');
  link.isFull = false;
  await tabs.until(() => link.kinds.length === 6, 'all frames');
  expect(link.kinds.slice(0, 3)).toEqual(['Compression', 'CopySnapshot', 'Compression']);
});

test('a chunk counts as being delivered from `send` until its last compressed byte has arrived', async () => {
  const { tabs, link, channel, sendChunk } = await start();
  sendChunk();
  const mark = channel.progress()?.sentBytes ?? 0;
  const isDelivering = (): boolean => isDeliveringUpTo(channel.progress(), mark);
  expect(isDelivering()).toBe(true);
  await tabs.until(() => link.kinds.length === 1, 'the compression');
  const end = link.sentBytes;
  sendChunk();
  await tabs.until(() => link.kinds.length === 2, 'a second compression');
  link.pendingBytes = link.sentBytes - end + 1;
  expect(isDelivering()).toBe(true);
  link.pendingBytes--;
  expect(isDelivering()).toBe(false);
});

test('a batch is compressed for another browser, but not for a tab of the same browser', async () => {
  const { tabs, link, memberId, ...sender } = await start();
  sender.propose(memberId);
  sender.propose(`${hostId(1)}.IIIIIIIIIII` as NodeId);
  await tabs.until(() => link.kinds.length === 2, 'both frames');
  expect(link.kinds.filter((kind) => kind === 'Compression')).toHaveLength(1);
});

test('limits the bytes that wait behind a chunk, and does not count those that it has delivered', async () => {
  const { tabs, link, dispatch, receiveChunk, receiveOther } = await start();
  const limit = 8 * 1024 * 1024;
  receiveChunk();
  receiveOther(limit);
  await tabs.until(() => dispatch.mock.calls.length === 2, 'the delivery');
  receiveChunk();
  receiveOther(limit);
  expect(link.refuse).not.toHaveBeenCalled();
  receiveOther(1);
  expect(link.refuse).toHaveBeenCalledOnce();
});
