/** When a page serializes its state for a newcomer, and whom a log-only member asks for it. */
import { expect, test, vi } from 'vitest';
import type { Index, NodeId } from '../../../src/core/types.ts';
import { memberId } from '../../../src/ids.ts';
import type { ImageCallback, LocalImages } from '../../../src/member/snapshots/state-image.ts';
import { OwnState, PeerState, type StateDownloadsInit } from '../../../src/member/snapshots/state-sources.ts';
import { hostId } from '../../host/tabs.ts';

function ownState(reachableIndex: Index) {
  const local = {
    appliedIndex: 1,
    reachableIndex,
    hasReached: (index: Index): boolean => local.appliedIndex >= index,
    serialize: vi.fn<(maxBytes: number, done: ImageCallback) => void>(),
  };
  const source = new OwnState(local as unknown as LocalImages);
  const done = vi.fn<ImageCallback>();
  source.advance();
  source.obtain(3, 100, done);
  return { local, source, done };
}

test.each([
  ['the requested entry', 5, 3],
  ['the last entry that it can reach', 2, 2],
])('K16 a page serializes its state once it has applied %s', (_, reachableIndex, awaited) => {
  const { local, source } = ownState(reachableIndex);
  local.appliedIndex = awaited - 1;
  source.advance();
  expect(local.serialize).not.toHaveBeenCalled();
  local.appliedIndex = awaited;
  source.advance();
  expect(local.serialize).toHaveBeenCalledOnce();
});

test('K16 a page is busy with one serialization until that has ended', () => {
  const { local, source, done } = ownState(1);
  source.advance();
  local.hasReached = () => true;
  source.advance();
  expect(local.serialize).toHaveBeenCalledOnce();
  expect(source.isBusy).toBe(true);
  local.serialize.mock.lastCall?.[1](null);
  expect([source.isBusy, done.mock.calls]).toEqual([false, [[null]]]);
});

interface Peer {
  /** Absent if the peer has not reported yet. */
  readonly applied?: Index;
  readonly isHidden?: boolean;
  readonly isPreferred?: boolean;
  readonly isServer?: boolean;
  readonly isOutdated?: boolean;
  readonly isOwnHost?: boolean;
}

const own = memberId(hostId(0), 'A'.repeat(11));

function peerState(...peers: readonly Peer[]) {
  const ids = peers.map(({ isOwnHost }, i) => memberId(hostId(isOwnHost ? 0 : i + 1), 'B'.repeat(11)));
  const peerOf = (id: NodeId): Peer => peers[ids.indexOf(id)] ?? expect.fail();
  const source = new PeerState({
    id: own,
    raft: { ticks: 0 },
    transport: { send: () => true, isReceiving: () => false },
    peers: {
      reportOf: (id: NodeId) => (peerOf(id).applied === undefined ? undefined : peerOf(id)),
      isAlwaysOn: (id: NodeId) => peerOf(id).isServer === true,
      isOutdated: (id: NodeId) => peerOf(id).isOutdated === true,
      isConnected: () => true,
    },
    sources: (timeouts: number) => ids.filter((id) => timeouts > 0 || peerOf(id).isPreferred),
    silenceTicks: 4,
    timeoutTicks: 10,
  } as unknown as StateDownloadsInit);
  return { source, ids, order: source.sources.map((id) => ids.indexOf(id)) };
}

test('K25 a log-only member asks voters before others, and visible pages before hidden ones', () => {
  const { order } = peerState(
    { applied: 1, isHidden: true },
    { applied: 1 },
    { applied: 1, isHidden: true, isPreferred: true },
    { applied: 1, isPreferred: true },
  );
  expect(order).toEqual([3, 2, 1, 0]);
});

test('K25 it asks no server, no outdated page, and no other host that may be a newcomer itself', () => {
  const unfit = [{ applied: 1, isServer: true }, { applied: 1, isOutdated: true }, { applied: 0 }, {}];
  expect(peerState(...unfit, { isOwnHost: true }).order).toEqual([4]);
});

test('K25 it is busy with a download until the last source has refused', () => {
  const { source, ids } = peerState({ applied: 1 });
  const done = vi.fn<ImageCallback>();
  source.advance();
  source.obtain(1, 100, done);
  source.advance();
  expect([source.isBusy, done.mock.calls]).toEqual([true, []]);
  source.receive({ kind: 'StateRefused', from: ids[0] ?? expect.fail(), to: own });
  source.advance();
  expect([source.isBusy, done.mock.calls]).toEqual([false, [[null]]]);
});
