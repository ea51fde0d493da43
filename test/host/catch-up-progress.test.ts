/** The end of a catch-up whose target is out of reach. `cause.long.test.ts` covers the ordinary ones. */
import { expect, test } from 'vitest';
import { CatchUpProgress } from '../../src/host/catch-up-progress.ts';
import type { AdmittedLink } from '../../src/host/group-links.ts';
import { Tabs } from './tabs.ts';

/** A replica at index 10, connected to a peer that has announced index 20. */
function behindPeer(hasQuorum: boolean) {
  const { clock } = new Tabs();
  const member = { appliedIndex: 10, loading: null, hasQuorum, refusal: null, role: 'follower' as const };
  const peer = { lastIndex: 20 };
  const reported: (number | null)[] = [];
  const catchUp: CatchUpProgress = new CatchUpProgress({
    clock,
    member,
    links: [{ admission: { kind: 'full', point: { mark: 1, commit: 20 } } } as AdmittedLink],
    lastIndexOf: () => peer.lastIndex,
    changed: () => reported.push(catchUp.progress),
  });
  catchUp.reconcile();
  return { clock, member, peer, catchUp, reported };
}

test('without a quorum, a catch-up is reported only while it advances', () => {
  const { clock, member, catchUp, reported } = behindPeer(false);
  clock.pass(10_000);
  expect(reported).toEqual([0, 0, null]);
  member.appliedIndex = 15;
  catchUp.reconcile();
  expect(catchUp.progress).toBe(0.5);
});

test('with a quorum, a catch-up is reported until the peer has lost the entries that it announced', () => {
  const { clock, peer, catchUp } = behindPeer(true);
  clock.pass(10_000);
  expect(catchUp.progress).toBe(0);
  peer.lastIndex = 10;
  catchUp.reconcile();
  expect(catchUp.progress).toBeNull();
});
