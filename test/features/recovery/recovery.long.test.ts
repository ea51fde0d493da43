/** Forced recovery: a group that has permanently lost its quorum restarts from one member, and the others rejoin. */
import { describe, expect, test, vi } from 'vitest';
import type { Host } from '../../../src/host/host.ts';
import type { OpeningOptions } from '../../../src/host/opening-options.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { forceNewGeneration } from '../../../src/features/recovery/new-generation.ts';
import { list, type List, Tabs } from '../../host/tabs.ts';

/** Disables the autopilot, so that the voters do not change. */
const fixed: OpeningOptions<unknown> = { autopilot: false };

async function three(options = fixed) {
  const tabs = Tabs.onDisk();
  const { hosts, groups } = await tabs.gather(3, options);
  const [first, second, third] = groups as [List, List, List];
  await tabs.outcome(first.propose('old'));
  await tabs.until(() => groups.every(({ state }) => state.length === 1), 'the first command');
  const open = (host: Host): Promise<List> => tabs.opened(host.join(list, first.invite, options));
  return { tabs, hosts: hosts as [Host, Host, Host], groups: [first, second, third] as const, open };
}

/** Creates a group of three whose third member misses a command, outlives the other two, and force-recovers. */
async function recovered(options = fixed) {
  const world = await three(options);
  const { tabs, hosts, groups, open } = world;
  hosts[2].close();
  await tabs.outcome(groups[0].propose('lost'));
  hosts[1].close();
  const waiting = groups[0].propose('waiting', { timeoutMs: Infinity });
  waiting.catch(() => undefined);
  waiting.settled.catch(() => undefined);
  await tabs.until(
    () => groups[0].pending.every(({ isPersisted }) => isPersisted || options.outbox !== true),
    'the outbox',
  );
  hosts[0].close();
  const survivor = tabs.open(2);
  const left = await open(survivor);
  await tabs.outcome(left.recover({ acceptDataLoss: true }));
  return { ...world, survivor, left, restarted: await open(survivor) };
}

const isStopped = (group: List) => (): boolean => group.status().phase === 'stopped';

describe('recover', () => {
  test('M21 restarts the group from one member with the same invite, and new members can join', async () => {
    const { tabs, left, restarted, groups, open } = await recovered();
    expect(left.status().stopped).toMatchObject({ code: 'RECOVERED' });
    expect(restarted).toMatchObject({ id: left.id, invite: groups[0].invite, state: ['old'] });
    expect(await tabs.outcome(restarted.propose('new'))).toBe(2);
    const newcomer = await open(tabs.open(3));
    await tabs.until(() => newcomer.state.length === 2, 'the newcomer to follow');
    expect(newcomer.status()).toMatchObject({ phase: 'running', stopped: null });
    expect(await tabs.outcome(newcomer.propose('by the newcomer'))).toBe(3);
  });

  test('M22 makes a returning old majority stop, report its lost commands and rejoin', async () => {
    const { tabs, left, survivor, open, ...world } = await recovered();
    await tabs.outcome(world.restarted.propose('new'));
    // Force-recover a second time before the old members return.
    survivor.close();
    const database = tabs.databases[2] ?? expect.fail();
    const record = (await database.group(left.id)) ?? expect.fail();
    await forceNewGeneration(database, record, (length) => new Uint8Array(length).fill(7));
    const restarted = await open(tabs.open(2));
    const hosts = [tabs.open(0), tabs.open(1)] as const;
    const old = await Promise.all(hosts.map(open));
    for (const group of old) await tabs.until(isStopped(group), 'the old members to yield');
    const error = old[0]?.status().stopped;
    expect(error?.code).toBe('RECOVERED');
    expect(error?.cause).toContainEqual(expect.objectContaining({ command: 'lost' }));
    const back = await Promise.all(hosts.map(open));
    for (const group of back) await tabs.until(() => group.state.length === 2, 'the old members to follow');
    expect(back[0]?.state).toEqual(['old', 'new']);
    expect(await tabs.outcome(Promise.all(back.slice(1).map((group) => group.propose('together'))))).toEqual([3]);
    expect(restarted.status().stopped).toBeNull();
  });

  test('M22 also works from a member that joined after an earlier recovery, and older members rejoin', async () => {
    const { tabs, survivor, restarted, open } = await recovered();
    const hosts = [tabs.open(3), tabs.open(4)] as const;
    const newcomer = await open(hosts[0]);
    const other = await open(hosts[1]);
    for (const group of [newcomer, other]) {
      await tabs.until(() => group.status().phase === 'running', 'the newcomer to be let in');
      await tabs.outcome(restarted.members.promote(group.memberId));
    }
    hosts[1].close();
    survivor.close();
    await tabs.until(() => !newcomer.status().quorum.reached, 'the majority to be missed');
    await tabs.outcome(newcomer.recover({ acceptDataLoss: true }));
    const again = await open(hosts[0]);
    await tabs.outcome(again.propose('again'));
    const host = tabs.open(2);
    await tabs.until(isStopped(await open(host)), 'the member of before to yield');
    const back = await open(host);
    await tabs.until(() => back.state.length === 2, 'it to follow');
    expect([back, again].map(({ state }) => state)).toEqual([
      ['old', 'again'],
      ['old', 'again'],
    ]);
  });

  test('M22 stops an old member only after the new generation is persisted, so an immediate reload rejoins', async () => {
    const { tabs, open } = await recovered();
    const database = tabs.databases[0] ?? expect.fail();
    const old = await open(tabs.open(0));
    const store = database.updateGroup.bind(database);
    let goOn: (() => void) | undefined;
    vi.spyOn(database, 'updateGroup').mockImplementation(async (group, change) => {
      if (change.generation !== undefined) await new Promise<void>((resolve) => (goOn = resolve));
      await store(group, change);
    });
    await tabs.until(() => goOn !== undefined, 'the change');
    expect(old.status().stopped).toBeNull();
    goOn?.();
    await tabs.until(isStopped(old), 'the old member to yield');
    expect((await database.group(old.id))?.generation).toHaveLength(1);
  });

  test('M21 makes a newcomer drop the links that it had before it learned of the new generation', async () => {
    const { tabs, restarted, open } = await recovered();
    restarted.close();
    const host = tabs.open(3);
    const newcomer = await open(host);
    const other = await open(tabs.open(4));
    const linked = (): string[] =>
      [...(host.replicaOf(newcomer.id)?.connections.links ?? [])].map(({ admission }) => admission.member);
    await tabs.until(() => linked().length === 1, 'the newcomers to connect');
    const database = tabs.databases[3] ?? expect.fail();
    const store = database.updateGroup.bind(database);
    vi.spyOn(database, 'updateGroup').mockImplementation((group, change) => {
      if (change.generation !== undefined) other.close();
      return store(group, change);
    });
    const leader = await open(tabs.open(2));
    await tabs.until(() => newcomer.state.length > 0, 'the newcomer to catch up');
    expect(linked()).toEqual([leader.memberId]);
  });

  test('C1 M22 applies the outbox commands of an old member exactly once, even after a lost command', async () => {
    const options = { ...fixed, outbox: true };
    const { tabs, restarted, open } = await recovered(options);
    const host = tabs.open(0);
    await tabs.until(isStopped(await open(host)), 'the old member to yield');
    const back = await open(host);
    expect(back.restored.map(({ command }) => command)).toEqual(['waiting']);
    await tabs.until(() => restarted.state.length === 2, 'the command that waited');
    await tabs.outcome(back.propose('next'));
    expect(restarted.state).toEqual(['old', 'waiting', 'next']);
  });

  test('M18 cannot be forced on the group by a reader that claims a newer generation', async () => {
    const { tabs, groups } = await three();
    const [first] = groups;
    const invite = decodeInvite(first.readOnlyInvite);
    const reader = tabs.open(3);
    await tabs.opened(reader.join(list, invite));
    reader.close();
    await tabs.databases[3]?.updateGroup(first.id, { generation: [{ id: first.id, index: 99, term: 99 }] });
    await tabs.opened(tabs.open(3).join(list, invite));
    expect(await tabs.outcome(first.propose('new'))).toBe(2);
    await tabs.pass(1000);
    expect(groups.map((group) => group.status().phase)).toEqual(['running', 'running', 'running']);
  });

  test('M22 reports two independent recoveries as a conflict, and does not merge them', async () => {
    const { tabs, hosts, open } = await three();
    for (const host of hosts) host.close();
    for (const number of [0, 1]) {
      const host = tabs.open(number);
      await tabs.outcome((await open(host)).recover({ acceptDataLoss: true }));
      await tabs.outcome((await open(host)).propose(`by ${number}`));
      host.close();
    }
    const sides = [await open(tabs.open(0)), await open(tabs.open(1))];
    const isReported = (group: List): boolean => group.status().conflicts.includes(group.id);
    await tabs.until(() => sides.every(isReported), 'the report');
    expect(sides.map(({ state }) => state)).toEqual([
      ['old', 'by 0'],
      ['old', 'by 1'],
    ]);
  });

  test('is refused if there is a quorum, if acceptDataLoss is missing, or if a connected survivor has a longer log', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(5, fixed);
    const [first, , , fourth] = groups as [List, List, List, List];
    const [, , , survivor] = hosts as [Host, Host, Host, Host];
    const codeOf = async (group: List, options: unknown = { acceptDataLoss: true }): Promise<unknown> =>
      tabs.outcome(group.recover(options as never)).then(
        () => null,
        (error: unknown) => (error as { code: string }).code,
      );
    expect(await codeOf(first)).toBe('NOT_RECOVERABLE');
    for (const number of [1, 2, 4]) hosts[number]?.close();
    // Only two of five voters remain: the command is replicated to the second but not committed.
    first.propose('tail', { timeoutMs: Infinity }).catch(() => undefined);
    const reached = first.status().member.lastIndex;
    await tabs.until(() => fourth.status().member.lastIndex >= reached && fourth.log(1)[0]?.command === 'tail', 'it');
    hosts[0]?.close();
    const fifth = await tabs.opened(tabs.open(4).join(list, first.invite, fixed));
    await tabs.until(() => fifth.status().link.connected.length === 1, 'the link');
    await tabs.pass(1000);
    expect(await codeOf(fifth)).toBe('NOT_RECOVERABLE');
    expect(await codeOf(fourth, {})).toBe('INVALID_ARGUMENT');
    expect(await codeOf(fourth)).toBeNull();
    const restarted = await tabs.opened(survivor.join(list, first.invite, fixed));
    await tabs.until(() => restarted.state.length === 1, 'what was not known to be committed');
    await tabs.until(isStopped(fifth), 'the other survivor to yield');
  });
});
