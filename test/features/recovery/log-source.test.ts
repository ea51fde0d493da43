/** Which log a member offers to a recovery, between real hosts in virtual time. */
import { expect, test, vi } from 'vitest';
import { emptyState } from '../../../src/core/initial-state.ts';
import { decodeOutline, endOf } from '../../../src/features/recovery/log-parts.ts';
import { LogSource } from '../../../src/features/recovery/log-source.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { Database, GroupRecord } from '../../../src/storage/database.ts';
import { noSnapshot } from '../../../src/storage/new-member.ts';
import type { LogRequest } from '../../../src/transport/messages.ts';
import { Tabs } from '../../host/tabs.ts';

const recovery = (letter: string) => ({ id: letter.repeat(22) as GroupId, index: 1, term: 1 });
const surviving = [recovery('s')];

/** Sends a member a first request, and returns the last index of each outline that comes back. */
async function offeredBy(
  storedRecord: (record: GroupRecord) => GroupRecord | null,
  part: LogRequest['part'] = 'outline',
  overrides: { readonly wholeLog?: Database['wholeLog'] } = {},
): Promise<number[]> {
  const tabs = new Tabs();
  const { hosts, groups } = await tabs.gather(2);
  const [asking, asked] = hosts.map((host) => host.internals().groups.get(groups[0]?.id ?? expect.fail()));
  if (asking === undefined || asked === undefined) expect.fail();
  vi.spyOn(asked.platform.database, 'group').mockImplementation(() => Promise.resolve(storedRecord(asked.record)));
  Object.assign(asked.platform.database, overrides);

  const ends: number[] = [];
  const receiver = asking.features.find((feature) => feature instanceof LogSource) ?? expect.fail();
  receiver.onMessage = (message) => {
    if (message.kind === 'LogPart') ends.push(endOf(decodeOutline(message.data)).index);
    return true;
  };
  const { links } = asking.replicas.networked.connections;
  const route = { from: asking.record.member, to: asked.record.member };
  const { link } = links.newestTo(route.to) ?? expect.fail();
  links.sendOver(link, { kind: 'LogRequest', ...route, part, at: 0 }, 'control');
  await tabs.pass(1000);
  return ends;
}

test.each(['outline', 'entries', 'snapshot'] as const)(
  'I10 outlines a current log when first asked for its %s',
  async (part) => {
    const [end] = await offeredBy((record) => ({ ...record, generation: surviving }), part);
    expect(end).toBeGreaterThan(0);
  },
);

test.each<[string, (record: GroupRecord) => Partial<GroupRecord>]>([
  ['a recovery has left behind', ({ member }) => ({ staleLog: { member, recoveries: 0 } })],
  ['has yielded to another side of a split', ({ member }) => ({ yielded: { member, generation: [recovery('y')] } })],
])('I10 offers an empty log for a store that %s', async (_, mark) => {
  expect(await offeredBy((record) => ({ ...record, generation: surviving, ...mark(record) }))).toEqual([0]);
});

test('I10 offers an empty log for a deleted group, but does not answer after a failed read', async () => {
  expect(await offeredBy(() => null)).toEqual([0]);
  const failingRead = (): never => {
    throw new Error('the disk has failed');
  };
  expect(await offeredBy(failingRead)).toEqual([]);
});

function storeEndingAt(index: number): Database['wholeLog'] {
  const entry = { kind: 'empty', term: 1, data: new Uint8Array(0) } as const;
  const entries = Array.from({ length: index }, (_, i) => ({ ...entry, index: i + 1 }));
  return () => Promise.resolve({ state: { ...emptyState([]), entries }, read: noSnapshot });
}

test.each([
  ['cannot read a whole log', undefined],
  ['has no store', () => Promise.resolve(null)],
  ['has an empty store', storeEndingAt(0)],
])('I10 offers the running log if the database %s', async (_, wholeLog) => {
  const [end] = await offeredBy((record) => record);
  expect(await offeredBy((record) => record, 'outline', { wholeLog })).toEqual([end]);
});

test('I10 offers the stored log if it is ahead of the running one', async () => {
  expect(await offeredBy((record) => record, 'outline', { wholeLog: storeEndingAt(100) })).toEqual([100]);
});
