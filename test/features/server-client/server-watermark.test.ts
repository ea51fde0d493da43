/** What a page records of its server's store. Too much makes a crash look like a rollback; too little hides one. */
import { expect, test, vi } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { CloneDetection } from '../../../src/features/recovery/clone-detection.ts';
import { LossReports } from '../../../src/features/recovery/loss-reports.ts';
import { trackServerWatermark } from '../../../src/features/server-client/server-watermark.ts';
import type { FeatureContext } from '../../../src/host/feature-context.ts';
import { anyVersion } from '../../../src/machine/log/log-command.ts';
import type { PeerLink } from '../../../src/transport/transport.ts';
import { Tabs } from '../../host/tabs.ts';

test("I2 attributes a server's entries only to the incarnation of its newest link", async () => {
  const { hosts, groups } = await new Tabs().gather(2);
  const context = hosts[1]?.internals().groups.get(groups[1]?.id ?? expect.fail()) ?? expect.fail();
  const { connections, lastSeen } = context.replicas.networked;
  const [leader = expect.fail()] = connections.links;
  const processes = [1, 2].map((mark) => ({
    link: {} as PeerLink,
    admission: { ...leader.admission, machineVersion: anyVersion, point: { mark, commit: 0 } },
  }));
  for (const peer of processes) connections.links.add(peer);
  const reported = vi.spyOn(lastSeen, 'reported');
  trackServerWatermark(context).onMemberChanged?.();
  for (const { link } of processes) connections.links.remove(link);
  expect(reported.mock.calls.map(([{ admission }]) => admission.point?.mark)).toEqual([2]);
});

test.each([
  [1, true],
  [2, false],
])('I9 during a takeover, the entries of incarnation %i count for incarnation 1: %s', async (mark, counts) => {
  const { hosts, groups } = await new Tabs().gather(3);
  const contexts = groups.map(({ id }, i) => hosts[i]?.internals().groups.get(id) ?? expect.fail());
  const [, networked = expect.fail(), visible = expect.fail()] = contexts.map(({ replicas }) => replicas.networked);
  const server = 'server' as NodeId;
  const { term, commit } = visible.member.status();
  networked.lastSeen.recordServerTerm(server, term + 1, 1);
  visible.lastSeen.recordServerTerm(server, term, mark);
  const context = { replicas: { networked, visible } } as object as FeatureContext;
  const { watermarkOf } = new CloneDetection(context, new LossReports(context)).admission();
  expect(watermarkOf?.(server)).toEqual({ mark: 1, commit: counts ? commit : 0 });
});

/** A page that has applied command 9, and whose server leads and has reported less. */
const following = {
  voters: ['server', 'page'],
  outgoing: [] as string[],
  configuredAt: 2,
  lastCommand: 9,
  leader: 'server',
  isDirect: true,
  report: { term: 3, commit: 7, applied: 6 } as object | null,
  machineVersion: anyVersion,
  match: 0,
};

type Situation = typeof following;

/** Returns the index that the page records as stored by the server, and the term that it records as led by it. */
function recorded(situation: Situation): unknown[] {
  const { voters, outgoing, configuredAt, lastCommand, leader, isDirect, report, match } = situation;
  const admission = { member: 'server', machineVersion: situation.machineVersion };
  const links = Object.assign([{ link: {}, admission }], { isOutdated: () => false });
  const member = {
    lastCommand,
    configuration: { voters, outgoing, version: configuredAt },
    status: () => ({ leader, term: 3, members: [{ id: 'server', report }] }),
    components: { raft: { leader: isDirect ? leader : null, commit: 9, progressOf: () => ({ match }) } },
  };
  const reported = vi.fn<(...given: unknown[]) => void>();
  const networked = { member, lastSeen: { reported }, connections: { links } };
  trackServerWatermark({ replicas: { networked } } as unknown as FeatureContext).onMemberChanged?.();
  return reported.mock.calls.flatMap((call) => call.slice(1));
}

test.each<[string, Partial<Situation>, unknown[]]>([
  ['the last command of a pair', {}, [9, 3]],
  ['only reported entries if earlier voters may have committed the command', { lastCommand: 7 }, [6, 3]],
  ['no entry with three voters', { voters: ['server', 'page', 'other'] }, [0, 3]],
  ['no entry in a joint configuration', { outgoing: ['other'] }, [0, 3]],
  ['no entry before the server has applied the configuration', { configuredAt: 7 }, [0, 3]],
  ['no entry without a report', { report: null }, [0, 3]],
  ['no entry after a report of an earlier term', { report: { term: 2, commit: 7, applied: 6 } }, [0, 3]],
  ['no term if only another page has named the leader', { isDirect: false }, [9, null]],
  ['nothing if the peer is a page', { machineVersion: 1 }, []],
  ['what the server has acknowledged to a leading page', { leader: 'page', match: 8 }, [8]],
  ['no acknowledged entry that is uncommitted', { leader: 'page', match: 12 }, [9]],
  ['nothing before an acknowledgement', { leader: 'page' }, []],
])("I2 I9 a server's watermark covers %s", (_, change, expected) => {
  expect(recorded({ ...following, ...change })).toEqual(expected);
});
