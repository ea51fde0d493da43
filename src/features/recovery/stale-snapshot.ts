/**
 * Lets a member that replaces a stale store continue from that store's snapshot (C42). It replays the recovered log,
 * which no single engine can do if several have written. Every other page is replacing its store too, so none can
 * supply a state. The receipts after the snapshot still check it.
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { AnyReplica, GroupFeature } from '../../host/feature.ts';
import { partBytes } from '../../member/snapshots/snapshot-options.ts';
import type { Snapshot } from '../../core/types.ts';
import { copySnapshotOf } from './running-log.ts';

interface StaleSnapshot {
  readonly snapshot: Snapshot;
  readonly chunks: Promise<readonly Uint8Array[]>;
}

export function staleSnapshot(context: FeatureContext): GroupFeature {
  const supplied = new WeakSet<AnyReplica>();
  /** It outlasts its store, because the new stored member replays the log once more. */
  let stale: StaleSnapshot | null = null;

  async function supply({ snapshot, chunks }: StaleSnapshot, { member }: AnyReplica): Promise<void> {
    const { driver, snapshots, receipts } = member.components;
    const parts = await chunks;
    if (receipts.check.contradiction !== null) driver.react(() => snapshots.copies.supplyOwn(snapshot, parts));
  }

  return {
    onMemberChanged() {
      const { visible, networked } = context.replicas;
      const { raft, receipts } = networked.member.components;
      if (receipts.check.contradiction === null || networked.isCopy || supplied.has(networked)) return;
      if (visible.isCopy) stale ??= snapshotOf(visible);
      if (stale === null || raft.appliedIndex < stale.snapshot.index) return;
      supplied.add(networked);
      // Without the snapshot, the member keeps waiting for another one.
      void supply(stale, networked).catch(() => undefined);
      if (!networked.isSecondary) stale = null;
    },
  };
}

function snapshotOf({ member }: AnyReplica): StaleSnapshot | null {
  const { snapshot } = member.components.raft;
  if (snapshot === null) return null;
  const offsets = Array.from({ length: Math.ceil(snapshot.bytes / partBytes) }, (_, i) => i * partBytes);
  const chunks = copySnapshotOf(member).then((read) => Promise.all(offsets.map((offset) => read(offset, partBytes))));
  return { snapshot, chunks: chunks.catch(() => []) };
}
