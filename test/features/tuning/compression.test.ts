/** The compression of snapshots in transfer, between real hosts in virtual time. */
import { gzipSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { bootstrapConfiguration } from '../../../src/core/configuration.ts';
import { isCompressing } from '../../../src/encoding/gzip.ts';
import { ReplicaNetworking } from '../../../src/host/replica-networking.ts';
import { encodeFrame } from '../../../src/transport/wire/frame-codec.ts';
import { intruder, list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

const stateBytes = 700_000;

async function start(compression: boolean) {
  const tabs = new Tabs();
  tabs.isDiskBusy = isCompressing;
  const options = { compression, snapshots: { trailingEntries: 0 } };
  const group: List = await tabs.opened(tabs.open(0).create(list, signalingUrl, options));
  await tabs.outcome(group.propose('x'.repeat(stateBytes)));
  await tabs.outcome(group.snapshot());
  return { tabs, group };
}

test.each([
  [true, true, true],
  [true, false, false],
  [false, true, false],
])(
  'with compression %s at the sender and %s at the receiver, the snapshot is compressed: %s',
  async (sends, compression, is) => {
    const { tabs, group } = await start(sends);
    const joined = await tabs.outcome(tabs.open(1).join(list, group.invite, { compression }));
    await tabs.outcome(joined.barrier());
    expect(joined.state).toEqual(group.state);
    const { bytes } = joined.metrics().traffic.received.bulk;
    expect(group.metrics().traffic.sent.bulk.bytes).toBeLessThan(bytes + 1000);
    if (is) expect(bytes).toBeLessThan(stateBytes / 20);
    else expect(bytes).toBeGreaterThan(stateBytes);
  },
);

test('chunks and the bulk messages behind them are delivered in order', async () => {
  const { tabs, group } = await start(true);
  const { member: from, links } = await intruder(tabs, group.invite);
  const route = { from, to: group.memberId };
  const snapshot = {
    index: 1,
    term: 1,
    configuration: bootstrapConfiguration([from]),
    id: 'a'.repeat(32),
    bytes: 9,
    checksum: 0,
  };
  const chunk = (offset: number) =>
    encodeFrame(group.id, { kind: 'SnapshotCopy', ...route, snapshot, offset, data: new Uint8Array(1) });
  const compressed = (offset: number) =>
    encodeFrame(group.id, { kind: 'Compression', ...route, step: 'chunk', data: gzipSync(chunk(offset)) });
  const dispatch = vi.spyOn(ReplicaNetworking.prototype, 'dispatch');
  const offsets = () =>
    dispatch.mock.calls.flatMap(([, message]) => (message.kind === 'SnapshotCopy' ? message.offset : []));
  for (const frame of [compressed(0), chunk(1), compressed(2), compressed(3), chunk(4)]) links[0]?.send(frame, 'bulk');
  await tabs.until(() => offsets().length === 5, 'all chunks');
  expect(offsets()).toEqual([0, 1, 2, 3, 4]);
  dispatch.mockRestore();
});

test.each([
  ['expands to more than 262144 bytes', () => gzipSync(new Uint8Array(20_000_000))],
  ['truncated or corrupt', () => gzipSync(new Uint8Array(1000)).subarray(0, 15)],
  ['truncated or corrupt', () => new Uint8Array(100).fill(1)],
  ['another kind of frame', ({ id }: List) => gzipSync(encodeFrame(id, { kind: 'Secrets', secrets: [] }))],
])('a peer is refused for a chunk with the problem "%s", and the group continues', async (problem, dataFor) => {
  const { tabs, group } = await start(true);
  const { member: from, links, state } = await intruder(tabs, group.invite);
  const message = { kind: 'Compression', from, to: group.memberId, step: 'chunk', data: dataFor(group) } as const;
  links[0]?.send(encodeFrame(group.id, message), 'bulk');
  await tabs.until(() => state.refusals.length > 0, 'the refusal');
  expect([state.refusals[0], state.details[0]]).toEqual(['malformed', expect.stringContaining(problem)]);
  await expect(tabs.outcome(group.propose('next'))).resolves.toBe(2);
});
