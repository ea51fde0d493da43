/** Members restored from an exported store, while the exported member still runs. */
import 'fake-indexeddb/auto';
import { describe, expect, test } from 'vitest';
import { cloneRules } from '../../src/identity/cloned-store.ts';
import { restoreMember } from '../../src/host/public-api.ts';
import type { Host } from '../../src/host/host.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { inspectDatabase } from '../../src/storage/inspection.ts';
import { exportGroup } from '../../src/storage/write-backup.ts';
import { list, type List, Tabs } from './tabs.ts';

describe('a store that is restored from a file', () => {
  /** Creates a group of three, exports the store of the third member, and then commits one more command. */
  const exported = async () => {
    const tabs = new Tabs();
    const database = await IndexedDbDatabase.open(`restored-${++restoredFrom}`);
    tabs.databases[2] = database;
    const { hosts, groups } = await tabs.gather(3);
    const [first, second, third] = groups as [List, List, List];
    for (const command of ['x', 'y', 'z']) await tabs.outcome(first.propose(command));
    await tabs.until(() => third.state.length === 3, 'the state of the third');
    // The commit index is stored when the member is idle.
    const { commit } = third.status().member;
    await tabs.pass(1000);
    while (((await inspectDatabase(database))[0]?.hardState?.commit ?? 0) < commit);
    const pieces: BlobPart[] = [];
    await tabs.outcome(
      (async () => {
        for await (const piece of exportGroup(database, third.id)) pieces.push(piece as Uint8Array<ArrayBuffer>);
      })(),
    );
    await tabs.outcome(second.propose('later'));
    return { tabs, hosts, groups: [first, second, third] as const, file: new Blob(pieces) };
  };
  let restoredFrom = 0;

  test('D9 M10 joins the group as a learner with its stored state, and does not count as the exported member', async () => {
    const { tabs, hosts, groups, file } = await exported();
    const [first, , third] = groups;
    const host = tabs.open(3);
    const record = await tabs.outcome(restoreMember(host, file, 'member'));
    const copy = await tabs.outcome(host.open(list, record));
    expect(copy.state).toEqual(['x', 'y', 'z']);
    expect(copy.status().phase).toBe('joining');
    expect(copy.memberId).not.toBe(third.memberId);
    expect(await tabs.outcome(first.propose('beside it'))).toBe(5);
    await tabs.until(() => copy.state.length === 5, 'the copy to follow');
    expect(await tabs.outcome(copy.propose('by the copy'))).toBe(6);
    expect(copy.members.list.find(({ id }) => id === copy.memberId)?.kind).toBe('learner');
    await tabs.until(() => third.state.length === 6, 'the third to follow');

    // With two voters closed there is no quorum: the remaining voter and its restored copy do not count as two.
    for (const gone of hosts.slice(0, 2)) gone.close();
    const { term } = third.status().member;
    const waiting = third.propose('alone', { timeoutMs: 20_000 });
    await expect(tabs.outcome(waiting)).rejects.toMatchObject({ code: 'TIMEOUT' });
    // The closing leader triggered at most one election, by a leadership transfer.
    expect(third.status().member.term).toBeLessThanOrEqual(term + cloneRules.termSpread);
    expect([third, copy].map((group) => group.status().member.role)).not.toContain('leader');
    expect(copy.status().member).toMatchObject({ role: 'follower', leader: null });
    expect(copy.state).toHaveLength(6);
  });

  test('keeps its data if the group bans the restored member', async () => {
    const { tabs, groups, file } = await exported();
    const [first, , third] = groups;
    const host = tabs.open(3);
    await tabs.outcome(first.members.remove(third.memberId, { ban: true }));
    await tabs.outcome(first.members.unban(third.memberId));
    const record = await tabs.outcome(restoreMember(host, file, 'member'));
    await tabs.outcome(first.members.remove(record.member, { ban: true }));
    const copy = await tabs.outcome(host.open(list, record));
    await tabs.until(() => copy.status().phase === 'stopped', 'the refusal');
    expect(copy.status().stopped).toMatchObject({ code: 'BANNED' });
    expect(copy.state).toEqual(['x', 'y', 'z']);
    expect(await host.groups()).toHaveLength(1);
  });

  test('can become a separate group, independent of the original group', async () => {
    const { tabs, groups, file } = await exported();
    const host = tabs.open(3);
    const record = await tabs.outcome(restoreMember(host, file, 'group'));
    const own = await tabs.outcome(host.open(list, record));
    expect(await tabs.outcome(own.propose('in the new one'))).toBe(4);
    expect(own.state).toEqual(['x', 'y', 'z', 'in the new one']);
    expect(decodeInvite(own.invite).group).not.toBe(groups[0].id);
    expect(await tabs.outcome(groups[0].propose('in the old one'))).toBe(5);
    expect(own.state).toHaveLength(4);
  });

  test('is refused if the host has a member of the group already, also for two calls at once', async () => {
    const { tabs, hosts, groups, file } = await exported();
    const [first] = hosts as [Host];
    await expect(restoreMember(first, file, 'member')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(await tabs.outcome(groups[0].propose('goes on'))).toBe(5);
    const host = tabs.open(3);
    const made = await Promise.allSettled([restoreMember(host, file, 'member'), restoreMember(host, file, 'member')]);
    expect(made.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
    expect(await host.groups()).toHaveLength(1);
  });
});
