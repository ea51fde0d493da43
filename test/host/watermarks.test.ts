/** The watermarks that `LastSeen` records for a peer, and which of them survive a crash. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import type { AdmittedLink } from '../../src/host/group-links.ts';
import { LastSeen, type LastSeenInit } from '../../src/host/last-seen.ts';
import type { Point } from '../../src/identity/cloned-store.ts';
import { anyVersion } from '../../src/machine/log/log-command.ts';
import type { Sightings } from '../../src/storage/database.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';
import { Tabs } from './tabs.ts';

const server = 'server' as NodeId;

function start(stored: Sightings = {}, machineVersion = 1) {
  const clock = new VirtualClock();
  const links: AdmittedLink[] = [];
  const saves: Sightings[] = [];
  const synced: Sightings[] = [];
  const members = [
    { isSelf: true, machineVersion },
    { id: server, machineVersion: anyVersion },
  ];
  const lastSeen = new LastSeen({
    clock,
    stored,
    links,
    isMember: () => true,
    paceWith: () => 'every-command',
    member: { lastCommand: 0, status: () => ({ members }) } as unknown as LastSeenInit['member'],
    save: (seen, options) => {
      saves.push(seen);
      if (options?.isRelaxed !== true) synced.push(seen);
    },
  });
  const connect = (point: Point | null, member = server): AdmittedLink => {
    const link = { link: {}, admission: { member, machineVersion: anyVersion, point } } as AdmittedLink;
    links.push(link);
    lastSeen.connected(link);
    return link;
  };
  const afterCrash = (): LastSeen => start(synced.at(-1)).lastSeen;
  return { clock, lastSeen, saves, synced, connect, afterCrash };
}

test('I2 a watermark never decreases within an incarnation, and a link without one does not change it', () => {
  const { lastSeen, connect } = start();
  const link = connect({ mark: 1, commit: 3 });
  lastSeen.reported(link, 9);
  lastSeen.reported(link, 5);
  lastSeen.reported(connect(null), 20);
  expect(lastSeen.watermarkOf(server)).toEqual({ mark: 1, commit: 9 });
});

test('I2 D19 the periodic save is synced only if a watermark has advanced', () => {
  const { clock, lastSeen, saves, synced, connect, afterCrash } = start();
  const link = connect({ mark: 1, commit: 3 });
  for (const commit of [3, 9, 9]) {
    lastSeen.reported(link, commit);
    clock.pass(60_000);
  }
  expect([saves.length, synced.length]).toEqual([4, 2]);
  expect(afterCrash().watermarkOf(server)).toEqual({ mark: 1, commit: 9 });
});

test('I2 D19 a watermark is synced although a hint already holds it, and other peers have not advanced', () => {
  const { clock, lastSeen, saves, connect, afterCrash } = start();
  const link = connect({ mark: 1, commit: 3 });
  lastSeen.reported(link, 3);
  lastSeen.reported(link, 9);
  // No disk is then recorded as having the last command, so the report of another peer is saved soon.
  lastSeen.reportedInMemory(server);
  lastSeen.saveSoon(connect(null, 'other' as NodeId), { applied: 0 });
  clock.pass(2000);
  expect([saves.at(-1)?.[server]?.point?.commit, afterCrash().watermarkOf(server)?.commit]).toEqual([9, 3]);
  clock.pass(60_000);
  expect(afterCrash().watermarkOf(server)).toEqual({ mark: 1, commit: 9 });
});

test.each<[string, (lastSeen: LastSeen, link: AdmittedLink) => void, object]>([
  ['that a peer leads', (lastSeen, link) => lastSeen.reportedLeading(link, 4), { electedIn: 4 }],
  ['that a peer has no disk', (lastSeen) => lastSeen.reportedInMemory(server), { kept: -1 }],
  [
    'the watermark of a peer that disconnects',
    (lastSeen, link) => lastSeen.disconnected(link),
    { point: { commit: 9 } },
  ],
  ['the watermarks on request', (lastSeen) => lastSeen.save(), { point: { commit: 9 } }],
])('D19 syncs %s', (_, act, sighting) => {
  const { lastSeen, synced, connect } = start();
  const link = connect({ mark: 1, commit: 3 });
  lastSeen.reported(link, 3);
  lastSeen.reported(link, 9);
  act(lastSeen, link);
  expect(synced.at(-1)?.[server]).toMatchObject(sighting);
});

test('I2 of two clones that connect at once, only the first to report is recorded', () => {
  const { lastSeen, connect } = start();
  const first = connect({ mark: 1, commit: 3 });
  const second = connect({ mark: 2, commit: 3 });
  lastSeen.reported(first, 4);
  lastSeen.reported(second, 5);
  expect(lastSeen.watermarkOf(server)).toEqual({ mark: 1, commit: 4 });
});

test('I2 persists a new incarnation at once, if it has checked the previous watermark', () => {
  const { lastSeen, connect, afterCrash } = start();
  lastSeen.reported(connect({ mark: 1, commit: 3 }), 4);
  lastSeen.reported(connect({ mark: 2, commit: 6 }), 0);
  expect(afterCrash().watermarkOf(server)).toEqual({ mark: 2, commit: 6 });
});

test("I9 persists a server's new term at once, and does not write for its other reports", () => {
  const { lastSeen, saves, connect, afterCrash } = start();
  const link = connect({ mark: 1, commit: 3 });
  for (const term of [null, 7, 7, null]) lastSeen.reported(link, 4, term);
  expect(afterCrash().termLedBy(server)).toBe(7);
  expect(saves).toHaveLength(2);
});

test.each([
  ['page', 1, 2],
  ['server', anyVersion, 1],
])('I2 a %s persists progress within a minute; only a page also writes while idle', (_, version, writes) => {
  const { clock, lastSeen, saves, connect, afterCrash } = start({}, version);
  clock.pass(61_000);
  const link = connect({ mark: 1, commit: 3 });
  for (const commit of [4, 9]) lastSeen.reported(link, commit);
  clock.pass(60_000);
  expect(afterCrash().watermarkOf(server)?.commit).toBe(9);
  clock.pass(60_000);
  expect(saves).toHaveLength(1 + writes);
});

test.each([
  ['accepts a later term', { term: 8, mark: 3 }, { term: 8, mark: 3 }],
  ['ignores the known term', { term: 7, mark: 3 }, { term: 7, mark: 2 }],
  ['ignores an earlier incarnation', { term: 8, mark: 1 }, { term: 7, mark: 2 }],
])("I12 %s in another page's report about the server", (_, reported, expected) => {
  const known = { name: null, at: 0, isSameBrowser: false, point: { mark: 2, commit: 5 }, ledTerm: 7 };
  const { lastSeen } = start({ [server]: known });
  lastSeen.recordServerTerm(server, reported.term, reported.mark);
  expect(lastSeen.termLedBy(server)).toBe(expected.term);
  expect(lastSeen.watermarkOf(server)).toEqual({ mark: expected.mark, commit: 5 });
});

test.each([
  [server, 3, null],
  [server, 2, 8],
  ['page' as NodeId, 3, 8],
])('I12 with a link to the %s in incarnation %i, term 8 of incarnation 2 is stored as %s', (member, mark, term) => {
  const { lastSeen, connect, afterCrash } = start();
  connect({ mark, commit: 0 }, member);
  lastSeen.recordServerTerm(server, 8, 2);
  expect(afterCrash().termLedBy(server)).toBe(term);
});

test('I2 a watermark trusts the applied index', async () => {
  const tabs = new Tabs();
  const { hosts, groups } = await tabs.gather(2);
  const context = hosts[1]?.internals().groups.get(groups[1]?.id ?? expect.fail()) ?? expect.fail();
  const { connections, lastSeen, member } = context.replicas.networked;
  const [{ link, admission } = expect.fail()] = connections.links;
  const from = admission.member;
  await tabs.until(() => member.components.peers.reportOf(from) !== null, 'a report');
  const last = member.components.peers.reportOf(from) ?? expect.fail();
  const indexes = { savedCommit: 1010, commit: 1020, applied: 1020 };
  connections.dispatch(link, { ...last, ...indexes, kind: 'Report', from, to: member.id, wallTime: 0 });
  expect(lastSeen.watermarkOf(from)?.commit).toBe(1020);
});
