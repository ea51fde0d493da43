/** Which watermarks make `CloneDetection` reject a peer or suspect its own store. */
import { expect, test, vi } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { CloneDetection } from '../../../src/features/recovery/clone-detection.ts';
import { LossReports } from '../../../src/features/recovery/loss-reports.ts';
import type { FeatureContext } from '../../../src/host/feature-context.ts';
import type { AdmittedLink } from '../../../src/host/group-links.ts';
import type { Point } from '../../../src/identity/cloned-store.ts';
import { anyVersion } from '../../../src/machine/log/log-command.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

const at = (mark: number, commit: number): Point => ({ mark, commit });

/** Our store has committed 10 of its 12 entries. The peer was last seen in incarnation 3, at index 8. */
const usual = {
  incarnations: [at(5, 4)],
  version: 1,
  hasPeers: false,
  isSameBrowser: false,
  member: 'peer',
  kind: 'full',
  point: null as Point | null,
  knownPoint: null as Point | null,
};

type Meeting = Partial<typeof usual>;

function meet(meeting: Meeting) {
  const { incarnations, version, hasPeers, isSameBrowser, ...admission } = { ...usual, ...meeting };
  const clock = new VirtualClock();
  const status = () => ({ commit: 10, lastIndex: 12 });
  const configuration = { voters: ['ours', 'peer'], outgoing: [] };
  const raft = { configuration, startIndex: 0, appliedIndex: 10, ...status(), entryAt: () => ({ term: 2 }) };
  const member = { id: 'ours', savedCommit: 6, appliedIndex: 10, status, components: { raft }, checkStore: vi.fn() };
  const lastSeen = { watermarkOf: (id: string) => (id === 'peer' ? at(3, 8) : null), termLedBy: vi.fn() };
  const replica = { member, lastSeen, incarnations };
  const context = {
    platform: { clock },
    record: {},
    machine: { version },
    replicas: { networked: replica, visible: replica },
    attachment: { connections: { links: hasPeers ? [{}] : [] } },
  } as unknown as FeatureContext;
  const detection = new CloneDetection(context, new LossReports(context));
  const link = { peer: 'host', isSameBrowser, admissionTo: () => admission, close: vi.fn() };
  const compare = (): string => {
    if (detection.acceptPeer({ link, admission } as unknown as AdmittedLink)) return 'accepts';
    return member.checkStore.mock.calls.length > 0 ? 'yields to' : 'rejects';
  };
  return { clock, member, admission, link, lastSeen, detection, compare };
}

test.each<[string, string, Meeting]>([
  ['accepts', 'without watermarks', {}],
  ['accepts', 'that it has never seen', { member: 'new', point: at(1, 0) }],
  ['accepts', 'that has reopened its store', { point: at(4, 8) }],
  ['accepts', 'whose report has overtaken its handshake', { point: at(3, 7) }],
  ['rejects', 'that was rolled back', { point: at(4, 7) }],
  ['accepts', 'that knows its commit index', { knownPoint: at(5, 10) }],
  ['yields to', 'that knows a higher commit index', { knownPoint: at(5, 11) }],
  ['yields to', 'that knows another incarnation', { knownPoint: at(6, 0) }],
  ['accepts', 'that is read-only, whatever it claims', { kind: 'read-only', knownPoint: at(6, 99) }],
  ['accepts', 'if it is a server that has the known entries', { version: anyVersion, knownPoint: at(5, 12) }],
  ['yields to', 'if it is a server that lacks a known entry', { version: anyVersion, knownPoint: at(5, 13) }],
  ['accepts', 'if it has no store', { incarnations: [], knownPoint: at(6, 99) }],
  ['accepts', 'that knows entries which a leader has truncated', { incarnations: [at(5, 14)], knownPoint: at(5, 14) }],
])('I2 I3 a member %s a peer %s', (verdict, _, meeting) => {
  expect(meet(meeting).compare()).toBe(verdict);
});

test.each<[string, string, Meeting]>([
  ['yields to', 'has committed more', { point: at(4, 11), hasPeers: true }],
  ['rejects', 'has committed less', { point: at(6, 9) }],
  ['accepts', 'has no watermark', {}],
  ['accepts', 'has the only store', { point: at(6, 11), incarnations: [] }],
  ['yields to', 'ties and was opened later', { point: at(6, 10) }],
  ['rejects', 'ties and was opened earlier', { point: at(4, 10) }],
  ['yields to', 'is a later tab of its browser', { point: at(6, 10), hasPeers: true, isSameBrowser: true }],
])('I5 a member %s a copy of itself that %s', (verdict, _, meeting) => {
  expect(meet({ member: 'ours', ...meeting }).compare()).toBe(verdict);
});

test.each([
  ['a page is what it has reported', null, 8],
  ['a server also covers the uncommitted entries of its term', 2, 12],
])('I2 I9 the watermark that is sent to %s', (_, ledTerm, commit) => {
  const { lastSeen, detection } = meet({});
  lastSeen.termLedBy.mockReturnValue(ledTerm);
  expect(detection.admission().watermarkOf?.('peer' as NodeId)).toEqual(at(3, commit));
});

test('I5 a copy with peers wins the first tie, reconnects, and loses the second', () => {
  const { clock, link, compare } = meet({ member: 'ours', point: at(6, 10), hasPeers: true });
  expect(compare()).toBe('rejects');
  clock.pass(3100);
  expect(link.close).toHaveBeenCalledOnce();
  expect(compare()).toBe('yields to');
});

test('I5 keeps the link to a copy in the same browser, and if either copy has rejoined under a new id', () => {
  const behind = { member: 'ours', point: at(6, 9) };
  const theirsRejoins = meet(behind);
  const oursRejoins = meet(behind);
  const meetings = [theirsRejoins, oursRejoins, meet({ ...behind, isSameBrowser: true })];
  for (const { compare } of meetings) compare();
  theirsRejoins.admission.member = 'new';
  oursRejoins.member.id = 'new';
  for (const { clock, link } of meetings) {
    clock.pass(3100);
    expect(link.close).not.toHaveBeenCalled();
  }
});
