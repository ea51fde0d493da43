/**
 * When a tab takes its table for a new erasure, and what it then deletes from a host's database. The test sets what
 * the replica has applied, so it can choose each moment. `erasures.long.test.ts` covers whole browsers.
 */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { RaftError } from '../../../src/errors.ts';
import * as erasedCopies from '../../../src/features/access-control/erasure/erased-copies.ts';
import { ErasureWatch } from '../../../src/features/access-control/erasure/erasure-watch.ts';
import * as accessPolicy from '../../../src/features/access-control/member/access-policy.ts';
import type { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { Erasures } from '../../../src/host/erasures.ts';
import type { FeatureContext } from '../../../src/host/feature-context.ts';
import type { AnyReplica } from '../../../src/host/feature.ts';
import type { GroupRecord } from '../../../src/storage/database.ts';
import type { ItemStamp } from '../../../src/storage/erasure-mark.ts';
import { hostId, keys, Tabs } from '../../host/tabs.ts';
import { group, otherGroup as copy, record as recordOf } from '../../storage/fixtures.ts';
import { KeptDatabase } from '../../sync/kept-database.ts';

/** What a replica has applied. */
interface Applied {
  readonly index: number;
  readonly erasedAt?: number;
  /** The index at which each recovery has continued the log. */
  readonly recoveries?: readonly number[];
}

interface Opening {
  /** The end of the stored log. The default is the applied index. */
  readonly stored?: number;
  readonly isSecondary?: boolean;
}

let time: Tabs;
let database: KeptDatabase;
beforeEach(async () => {
  vi.restoreAllMocks();
  vi.spyOn(accessPolicy, 'tableOf').mockImplementation((member) => member?.policy as unknown as AccessTable);
  time = new Tabs();
  database = new KeptDatabase({ host: hostId(0), keys });
  await database.addGroup(recordOf(group));
});

const storedRecord = async (): Promise<GroupRecord> => (await database.group(group)) ?? expect.unreachable();
const generationOf = ({ recoveries = [] }: Applied) =>
  recoveries.map((index, i) => ({ id: String(i).repeat(22) as typeof group, index, term: 1 }));

function memberWith({ index, erasedAt = 0 }: Applied, commit: number) {
  const policy = { backend: 'backend', erasedAt, erasedUsers: erasedAt > 0 ? ['cy'] : [] };
  return { policy, appliedIndex: index, components: { machine: { erasedAt }, raft: { commit, lastIndex: commit } } };
}

async function open(first: Applied, { stored = first.index, isSecondary = false }: Opening = {}) {
  const record = await storedRecord();
  let generation = record.generation ?? generationOf(first);
  const replica = { isCopy: false, isSecondary, record, member: memberWith(first, stored) };
  const replicas = { visible: replica, isStopped: () => false, change: (step: () => void) => step() };
  const parts = { platform: { database, clock: time.clock }, record, replicas, isOpenHere: () => false };
  const erasures = new Erasures(parts as unknown as FeatureContext, () => generation);
  const replacements = { onCopied: () => undefined };
  const watch = new ErasureWatch({ ...parts, erasures, replacements } as unknown as FeatureContext);
  watch.onReplicaCreated(replica as unknown as AnyReplica);
  watch.start();
  await time.pass(100);

  /** @param restartsAt the end of the stored log, if a recovery starts another replica */
  function apply(next: Applied, restartsAt = 0): Promise<void> {
    if (replica.record.isCopy === true || generationOf(next).length > generation.length) {
      Object.assign(replica, { record: recordOf(group), member: memberWith({ index: 0 }, restartsAt) });
      watch.onReplicaCreated(replica as unknown as AnyReplica);
    }
    generation = generationOf(next);
    replica.member = memberWith(next, next.index);
    watch.onGroupChanged();
    return time.pass(100);
  }
  return { watch, erasures, apply };
}

const keep = (id: string, stamp: ItemStamp): Promise<boolean> =>
  database.kept.write([{ group, put: { id, time: 0, ...(stamp as object), review: { fate: 'failed' } } }]);

/** Stores a copy from the first generation. Its log is empty, so it shows no erasure. */
const storeCopy = (): Promise<unknown> => database.addGroup({ ...recordOf(copy), origin: { group, serverKey: null } });

/** Stores a copy, a change from index 8, and a change of an earlier release, which has no stamp. */
async function storeWork(): Promise<void> {
  await storeCopy();
  await keep('stamped', { recoveries: 0, index: 8 });
  await keep('unstamped', {});
}

const allWork = ['copy', 'stamped', 'unstamped'];

async function left(): Promise<string[]> {
  const { rows } = await database.kept.read(group);
  return [...((await database.group(copy)) === null ? [] : ['copy']), ...rows.map(({ id }) => id)];
}

const fullDisk = new RaftError('QUOTA_EXCEEDED', 'the disk is full');
const erased: Applied = { index: 20, erasedAt: 20 };
/** The group has been rolled back to index 10, which has lowered the index of a later erasure. */
const rolledBack: Applied = { index: 12, erasedAt: 11, recoveries: [10] };

describe('an erasure in the current generation', () => {
  test('P45 deletes all earlier work, also if it names the same user again', async () => {
    const tab = await open({ index: 5, erasedAt: 5 });
    await storeWork();
    await keep('later', { recoveries: 0, index: 20 });
    await tab.apply(erased);
    expect(await left()).toEqual(['later']);
  });

  test('P45 deletes the work of a host whose first table shows it', async () => {
    await storeWork();
    const tab = await open({ index: 0 }, { stored: 9 });
    await tab.apply(erased);
    expect(await left()).toEqual([]);
  });

  test('P45 deletes a change without a stamp only if no other tab can have made it afterwards', async () => {
    const secondary = await open({ index: 9 }, { isSecondary: true });
    await storeWork();
    await secondary.apply(erased);
    expect(await left()).toEqual(['unstamped']);
  });

  test('P45 is carried out at the next opening if only an earlier release has received it', async () => {
    await open({ index: 9 });
    await storeWork();
    await open(erased);
    expect(await left()).toEqual(['unstamped']);
  });

  test('P45 spares the copies of a host that has just updated the library, in all tabs, until the next one', async () => {
    await storeWork();
    const replaying = { index: 9 };
    const tabs = [await open(replaying, { stored: 20 }), await open(replaying, { stored: 20 })];
    for (const tab of tabs) await tab.apply(erased);
    const reopened = await open(erased);
    expect(await left()).toEqual(['copy', 'unstamped']);
    await reopened.apply({ index: 30, erasedAt: 30 });
    expect(await left()).toEqual([]);
  });

  test('P45 does not spare a copy if another tab has marked the host since this one has opened', async () => {
    await storeWork();
    const tab = await open({ index: 0 }, { stored: 20 });
    await open({ index: 9 });
    await tab.apply(erased);
    expect(await left()).toEqual(['unstamped']);
  });
});

describe('an erasure in an earlier generation', () => {
  test('P45 deletes all work of that generation if the host has missed it', async () => {
    const tab = await open({ index: 9, erasedAt: 5 });
    await storeWork();
    await keep('high', { recoveries: 0, index: 50 });
    await keep('later', { recoveries: 1, index: 10 });
    // The entries before the carried table show only the user's first erasure.
    await tab.apply({ ...rolledBack, index: 11, erasedAt: 5 });
    await tab.apply(rolledBack);
    expect(await left()).toEqual(['later']);
  });

  test.each([15, 20])('P45 deletes nothing again, but the next erasure does, at index %i', async (index) => {
    const tab = await open(erased);
    await keep('unstamped', {});
    await keep('between', { recoveries: 0, index: 25 });
    await tab.apply(rolledBack, 12);
    expect(await left()).toEqual(['between', 'unstamped']);
    // This copy shows the first erasure, which looks like the second.
    await storeCopy();
    vi.spyOn(erasedCopies, 'hasApplied').mockResolvedValue(true);
    await tab.apply({ ...rolledBack, index, erasedAt: index });
    expect(await left()).toEqual([]);
  });

  test('P45 spares a copy that has applied it, and is then no news', async () => {
    const tab = await open({ index: 9 });
    await storeWork();
    vi.spyOn(erasedCopies, 'hasApplied').mockResolvedValueOnce(true);
    await tab.apply(rolledBack);
    expect(await left()).toEqual(['copy', 'unstamped']);
  });

  test('P45 is no news to a tab whose store already has it', async () => {
    await open({ index: 9 });
    await storeWork();
    await open(rolledBack);
    expect(await left()).toEqual(['unstamped']);
  });

  test.each([
    { evidence: 'a copy without it', expected: [] },
    { evidence: 'a mark without it', expected: [] },
    { evidence: 'a copy with it', expected: allWork },
    { evidence: 'no copy', expected: ['stamped', 'unstamped'] },
  ])('P45 is judged by $evidence in a tab that knew nothing', async ({ evidence, expected }) => {
    await storeWork();
    const tab = await open({ index: 0 }, { stored: 9 });
    if (!evidence.startsWith('a copy')) await database.removeGroup(copy);
    if (evidence === 'a copy with it') vi.spyOn(erasedCopies, 'hasApplied').mockResolvedValueOnce(true);
    if (evidence === 'a mark without it') await open({ index: 9 });
    await tab.apply(rolledBack);
    expect(await left()).toEqual(expected);
  });
});

describe('a store that was stale at the opening', () => {
  beforeEach(async () => {
    const staleLog = { member: recordOf(group).member, recoveries: 0 };
    await database.updateGroup(group, { isCopy: true, staleLog, generation: generationOf(rolledBack) });
  });

  test('P45 shows which erasure the host has applied, until a current store replaces it', async () => {
    await storeCopy();
    await keep('later', { recoveries: 0, index: 25 });
    const tab = await open(erased);
    await tab.apply(rolledBack, 12);
    expect(await left()).toEqual(['copy', 'later']);
    await tab.apply({ ...rolledBack, index: 15, erasedAt: 15 });
    expect(await left()).toEqual([]);
  });

  test('P45 does not lend its generation to a log that the replica has received since', async () => {
    await keep('stamped', { recoveries: 0, index: 8 });
    await open(rolledBack, { stored: 0 });
    expect(await left()).toEqual(['stamped']);
  });
});

describe('the deletion', () => {
  test('P45 is repeated at each opening, and after a switch of replicas', async () => {
    await (await open({ index: 9 })).apply(erased);
    await time.pass(10_000);
    await storeCopy();
    const tab = await open(erased);
    expect(await left()).toEqual([]);
    await time.pass(10_000);
    await storeCopy();
    tab.watch.onSwitch();
    await time.pass(100);
    expect(await left()).toEqual([]);
  });

  test.each(['read', 'write'] as const)('P45 is repeated after a failed %s', async (request) => {
    const tab = await open({ index: 9 });
    await keep('stamped', { recoveries: 0, index: 8 });
    if (request === 'read') vi.spyOn(database, 'group').mockRejectedValueOnce(fullDisk);
    else vi.spyOn(database.kept, 'write').mockRejectedValueOnce(fullDisk);
    await tab.apply(erased);
    expect(await left()).toEqual(['stamped']);
    await time.pass(10_000);
    expect(await left()).toEqual([]);
  });

  test('P45 runs on a full disk, and stores its mark later without deleting newer work', async () => {
    await storeCopy();
    const tab = await open(erased);
    await keep('stamped', { recoveries: 0, index: 25 });
    const update = vi.spyOn(database, 'updateGroup').mockRejectedValue(fullDisk);
    await tab.apply({ index: 30, erasedAt: 30 });
    expect(await left()).toEqual([]);
    await keep('unstamped', {});
    await time.pass(10_000);
    update.mockRestore();
    await time.pass(10_000);
    expect((await storedRecord()).erasure).toMatchObject({ cutoff: { index: 30 }, spared: [] });
    expect(await left()).toEqual(['unstamped']);
  });

  test.each(['groups', 'updateGroup'] as const)('P45 follows an erasure that arrives during `%s`', async (method) => {
    await storeWork();
    const tab = await open({ index: 0 }, { stored: 20 });
    vi.spyOn(database, method).mockImplementationOnce(async (...given: unknown[]): Promise<never> => {
      void tab.apply({ index: 30, erasedAt: 30 });
      return (await Reflect.apply(database[method], database, given)) as never;
    });
    await tab.apply(erased);
    expect(await left()).toEqual([]);
  });

  test('P45 in a tab that lags does not lower what another tab has stored', async () => {
    const lagging = await open({ index: 5 });
    await (await open({ index: 5 })).apply(erased);
    const { erasure } = await storedRecord();
    await lagging.apply({ index: 9, erasedAt: 9 });
    expect(erasure).toMatchObject({ seen: { indexes: [20] }, cutoff: { index: 20 } });
    expect((await storedRecord()).erasure).toEqual(erasure);
  });

  test('P45 tells the trackers before it begins, and after it has reported a loss', async () => {
    const tab = await open({ index: 9 });
    await keep('stamped', { recoveries: 0, index: 8 });
    const told: boolean[] = [];
    tab.erasures.subscribe(() => told.push(tab.erasures.isWorkLost));
    await tab.apply(erased);
    expect(told).toEqual([false, true]);
  });
});
