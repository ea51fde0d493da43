/** The entries that a rolled-back server accepts while its peers have different histories. */
import { expect, test, vi } from 'vitest';
import { RecoveryPeers } from '../../../../src/server/hosting/recovery/recovery-peers.ts';
import { Tabs } from '../../../host/tabs.ts';

test('I3 another history restarts the resynchronization once in 10 s, and not while logs are collected', async () => {
  const tabs = new Tabs();
  const { hosts, groups } = await tabs.gather(2);
  const peer = groups[1] ?? expect.fail();
  const context = hosts[0]?.internals().groups.get(peer.id) ?? expect.fail();
  const { member } = context.replicas.networked;
  const deps = { clock: tabs.clock } as never;
  vi.spyOn(member, 'hasQuorum', 'get').mockReturnValue(false);
  const peers = new RecoveryPeers({ context, deps, checkpoint: null, isImported: true });
  const accepts = (history: 'same' | 'other'): boolean => {
    const { commit, term } = member.components.raft;
    const previous = { prevIndex: commit, prevTerm: history === 'same' ? term : term + 1 };
    const head = { from: peer.memberId, to: member.id, term, question: 0, contact: null };
    const rolledBack = vi.spyOn(context.replicas.visible, 'isCopy', 'get').mockReturnValue(true);
    const isAccepted = peers.acceptMessage({ kind: 'CommittedEntries', ...head, ...previous, entries: [] });
    rolledBack.mockRestore();
    return isAccepted;
  };
  expect([accepts('other'), accepts('other'), accepts('same')]).toEqual([true, false, true]);
  await tabs.pass(10_000);
  expect(accepts('other')).toBe(true);
  await tabs.pass(10_000);
  peers.collect();
  expect([accepts('other'), accepts('same')]).toEqual([false, true]);
});
