/** Copying a snapshot from a member that has joined after a recovery, and therefore knows no configuration. */
import { expect, test, vi } from 'vitest';
import { bootstrapConfiguration } from '../../../src/core/configuration.ts';
import { seededRandom } from '../../../src/core/random.ts';
import type { Entry, NodeId, Snapshot } from '../../../src/core/types.ts';
import { DivergentState } from '../../../src/member/snapshots/divergent-state.ts';
import { SnapshotCopier, type SnapshotCopierInit } from '../../../src/member/snapshots/snapshot-copier.ts';

const [server, page] = ['server', 'page'] as [NodeId, NodeId];
const configuration = bootstrapConfiguration([server]);
const noMembers = bootstrapConfiguration([]);
const snapshot: Snapshot = { index: 2, term: 1, configuration: noMembers, id: 'copy', bytes: 1, checksum: 0 };

/** Copies `snapshot` to a server whose log has entries of these kinds. Returns the snapshots that its core gets. */
function copyInto(kinds: readonly Entry['kind'][]): readonly Snapshot[] {
  const log = kinds.map((kind, i) => ({ index: i + 1, term: 1, kind }));
  const snapshotTaken = vi.fn<(taken: Snapshot) => boolean>();
  const entryAt = (index: number) => log[index - 1];
  const copier = new SnapshotCopier({
    id: server,
    raft: { configuration, snapshot: null, appliedIndex: log.length, entryAt, snapshotTaken },
    storage: { stage: (_part: unknown, done: (error: null) => void) => done(null) },
    transport: { send: () => true },
    random: seededRandom(1),
    sources: () => [page],
    options: {},
    accepts: () => true,
    divergentState: new DivergentState(() => false),
    damage: { coveredIndex: 0, unreadable: null },
    react: (action: () => void) => action(),
  } as unknown as SnapshotCopierInit);
  copier.start();
  copier.receiveChunk({ kind: 'SnapshotCopy', from: page, to: server, snapshot, offset: 0, data: Uint8Array.of(0) });
  return snapshotTaken.mock.calls.map(([taken]) => taken);
}

test('a copied snapshot without voters gets the configuration of its receiver', () => {
  expect(copyInto(['command', 'command', 'command'])).toEqual([{ ...snapshot, configuration }]);
});

test('a snapshot without voters is not copied if the configuration has changed since', () => {
  expect(copyInto(['command', 'command', 'configuration'])).toEqual([]);
});
