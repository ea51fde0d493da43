/** The outbox of a host: before admission, with two hosts on one store, and after the member is removed. */
import { describe, expect, test } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import { validateOutbox } from '../../src/host/opening-options.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { list, type List, Tabs } from './tabs.ts';

const outbox = true;

const propose = (group: List, command: string): Promise<number> => {
  const proposed = group.propose(command, { timeoutMs: Infinity });
  proposed.catch(() => undefined);
  return proposed.settled;
};

const commands = (group: List): string[] => group.pending.map(({ command }) => command);

/** Opens a group in a tab by its invite; creates the member if there is none. */
const join = (host: Host, invite: string): Promise<List> => host.join(list, decodeInvite(invite), { outbox });

describe('an outbox', () => {
  test('persists commands while the tab waits to join, and delivers them after admission', async () => {
    const tabs = Tabs.onDisk();
    const { group, comeBack } = await tabs.waitToJoin(list, { outbox });
    for (const word of ['x', 'y']) void propose(group, word);
    await tabs.until(() => group.pending.every(({ isPersisted }) => isPersisted), 'it to be kept');
    group.close();
    expect(group.pending).toEqual([]);

    const again = await tabs.opened(join(tabs.open(1), group.invite));
    expect(commands(again)).toEqual(['x', 'y']);
    expect(again.optimistic).toEqual(['x', 'y']);
    const z = propose(again, 'z');
    const other = await comeBack();
    expect(await tabs.outcome(z)).toBe(3);
    await tabs.until(() => other.state.length === 3, 'the other to follow');
    expect(other.state).toEqual(['x', 'y', 'z']);
    expect(await Promise.all(again.restored.map(({ settled }) => settled))).toEqual([1, 2]);
  });

  test('expires commands of a tab that waits to join', async () => {
    const tabs = Tabs.onDisk();
    const { group } = await tabs.waitToJoin(list, { outbox });
    const proposed = group.propose('x', { expiresInMs: 500 });
    await expect(tabs.outcome(proposed)).rejects.toMatchObject({ code: 'EXPIRED', outcome: 'not-done' });
    expect(group.pending).toEqual([]);
  });

  test('belongs to the host that opened the store last, and the earlier host fails with STORAGE_LOST', async () => {
    const tabs = Tabs.onDisk();
    const { group: asleep, comeBack } = await tabs.waitToJoin(list, { outbox });
    void propose(asleep, 'x');
    await tabs.until(() => asleep.pending.every(({ isPersisted }) => isPersisted), 'it to be kept');
    const awake = await tabs.opened(join(tabs.open(1), asleep.invite));
    const late = propose(asleep, 'late');
    await expect(tabs.outcome(late)).rejects.toMatchObject({ code: 'STORAGE_LOST', outcome: 'unknown' });
    expect(asleep.status().stopped).toMatchObject({ code: 'STORAGE_LOST' });
    const other = await comeBack();
    await tabs.until(() => awake.pending.length === 0, 'its effect');
    await tabs.until(() => other.state.length > 0, 'the other to follow');
    await tabs.pass(5000);
    expect(other.state).toEqual(['x']);
  });

  test('of a member that was removed while offline is discarded, and unsent commands fail as not-done', async () => {
    const tabs = Tabs.onDisk();
    const { hosts, groups } = await tabs.gather(3);
    const [first, , third] = groups as [List, List, List];
    const { memberId, invite } = third;
    hosts[2]?.close();
    // The tab is offline and has only its stored data.
    const lonely = Tabs.onDisk();
    const [, , database] = tabs.databases;
    if (database !== undefined) lonely.databases[2] = database;
    const offline = lonely.open(2);
    const alone = await lonely.outcome(join(offline, invite));
    void propose(alone, 'x');
    await lonely.until(() => alone.pending[0]?.isPersisted === true, 'it to be kept');
    offline.close();

    await tabs.outcome(first.members.remove(memberId));
    const again = await tabs.outcome(join(tabs.open(2), invite));
    const [restored] = again.restored;
    expect(restored).toMatchObject({ command: 'x', isPersisted: true });
    await tabs.until(() => again.status().stopped !== null, 'its end');
    expect(again.status().stopped).toMatchObject({ code: 'REMOVED' });
    await expect(restored?.settled).rejects.toMatchObject({ code: 'REMOVED', outcome: 'not-done' });
    await tabs.pass(5000);
    expect(first.state).toEqual([]);
  });

  test('is deleted with its member', async () => {
    const tabs = Tabs.onDisk();
    const { group } = await tabs.waitToJoin(list, { outbox });
    void propose(group, 'x');
    await tabs.until(() => group.pending[0]?.isPersisted === true, 'it to be kept');
    group.close();
    const host = tabs.open(1);
    await host.forget(group.id);
    const again = await tabs.opened(join(host, group.invite));
    expect(again.restored).toEqual([]);
  });

  test('rejects commands with BUSY beyond maxCommands or maxBytes', async () => {
    const tabs = Tabs.onDisk();
    const { group } = await tabs.waitToJoin(list, { outbox: { maxCommands: 2, maxBytes: 1000 } });
    void propose(group, 'x'.repeat(900));
    await expect(tabs.outcome(propose(group, 'y'.repeat(900)))).rejects.toMatchObject({ code: 'BUSY' });
    void propose(group, 'y');
    await expect(tabs.outcome(propose(group, 'z'))).rejects.toMatchObject({ code: 'BUSY', outcome: 'not-done' });
    expect(commands(group)).toHaveLength(2);
  });
});

test.each([0, 'yes', null, { maxCommands: 0 }, { maxBytes: 1.5 }, { maxBytes: Infinity }])(
  'the outbox option %j is rejected as invalid',
  (option) =>
    expect(() => validateOutbox(option, 'outbox')).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' })),
);
