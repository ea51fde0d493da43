/**
 * The steps of a yield, and the choice of its side, in a real group. The other sides are only reported to it, so that a
 * test decides what is known of them, and when. `split.long.test.ts` has real ones.
 */
import { describe, expect, test, vi } from 'vitest';
import { GroupGenerations } from '../../../src/features/recovery/group-generations.ts';
import type { SideWatch } from '../../../src/features/recovery/recovery-steps.ts';
import { Yielding } from '../../../src/features/recovery/yielding.ts';
import { contextOf } from '../../../src/host/feature-context.ts';
import type { Generation } from '../../../src/identity/group-generation.ts';
import type { DecodedInvite } from '../../../src/identity/invite.ts';
import type { Rival } from '../../../src/identity/rival.ts';
import { type GroupId, type HostId, hostOf } from '../../../src/ids.ts';
import type { GroupRecord } from '../../../src/storage/database.ts';
import { hostId, type List } from '../../host/tabs.ts';
import { SplitWorld, type User } from './split-world.ts';

/** Each character is a recovery. Ours has a random id, so `y` and `z` outrank it, and `!` and `#` do not. */
const generation = (ids: string): Generation =>
  ids.split('').map((id) => ({ id: `${id > 'a' ? 'z'.repeat(30) : ''}${id}` as GroupId, index: 1, term: 1 }));
const zoe = hostId(101);
const max = hostId(102);
const rival = (host: HostId, ids: string): Rival => ({ host, generation: generation(ids), isFixed: false });

const notRecoverable = (message: string) => ({
  code: 'NOT_RECOVERABLE',
  message: expect.stringContaining(message) as unknown,
});

const partsOf = (group: List): GroupGenerations =>
  contextOf(group).features.find((feature) => feature instanceof GroupGenerations) ?? expect.fail();

/** A user of our side. */
class Page {
  readonly world: SplitWorld;
  readonly user: User;
  readonly ours: Generation;

  constructor(world: SplitWorld, user: User) {
    this.world = world;
    this.user = user;
    this.ours = this.parts.current;
  }

  get group(): List {
    return this.user.group;
  }

  get parts(): GroupGenerations {
    return partsOf(this.group);
  }

  get record(): GroupRecord {
    return this.user.disk.groups.get(this.group.id) ?? expect.fail();
  }

  /** Why the group has stopped; undefined while it runs. */
  get stop(): string | undefined {
    return this.group.status().stopped?.message;
  }

  /** Learns of hosts that are not online. */
  async hearOf(...rivals: readonly Rival[]): Promise<void> {
    for (const one of rivals) this.parts.splits.meet(one);
    await this.settle();
  }

  /** Lets a host try to connect. Returns whether it is on the side that this page has left. */
  async meet(host: HostId, theirs: Generation, hasStore = true): Promise<boolean> {
    const isOnLeftSide = this.parts.yielding.meet({ host, generation: theirs }, hasStore);
    this.group.control.changed();
    await this.settle();
    return isOnLeftSide;
  }

  settle(): Promise<void> {
    return this.world.tabs.pass(100);
  }

  /** Resolves with the error of a call, if it has one. */
  call(call: Promise<unknown>): Promise<unknown> {
    return this.world.tabs.outcome(call.catch((error: unknown) => error));
  }

  async reopen(): Promise<void> {
    await this.user.open();
    await this.settle();
  }

  async yieldSide(): Promise<void> {
    await this.world.tabs.outcome(this.group.yieldSide());
    await this.reopen();
  }

  /** Lets the other side deny admission. */
  async refuse(): Promise<void> {
    expect(this.parts.yielding.onExcluded()).toBe(true);
    await this.settle();
    await this.reopen();
  }

  async openInvite(key: string | undefined): Promise<void> {
    this.parts.yielding.onInviteOpened({ key } as DecodedInvite);
    await this.settle();
  }

  async openTab(): Promise<List> {
    const tab = await this.user.openTab(1);
    await this.call(tab.barrier());
    return tab;
  }
}

/** Ann has recovered the group, and is its only member. */
async function alone(): Promise<Page> {
  const world = new SplitWorld({ options: { autopilot: false } });
  const [creator, ann] = [await world.user('creator'), await world.user('ann')];
  await creator.open();
  await ann.open();
  await ann.write('shared');
  creator.leave();
  await ann.continueAlone();
  await ann.open();
  return new Page(world, ann);
}

async function learnerOf({ world }: Page): Promise<Page> {
  const ben = await world.user('ben');
  await ben.open();
  await ben.write('ben');
  return new Page(world, ben);
}

/** Ann has decided for Zoe's side, which is offline, and a learner needs her vote. */
async function waiting(): Promise<Page> {
  const ann = await alone();
  (await learnerOf(ann)).user.leave();
  await ann.hearOf(rival(zoe, 'z'));
  await ann.yieldSide();
  expect(ann.record).toMatchObject({ generation: ann.ours, yielding: { step: 'waiting' } });
  return ann;
}

/** Ann has left for Zoe's side, which has not admitted her yet. */
async function switched(ids = 'z'): Promise<Page> {
  const ann = await alone();
  await ann.hearOf(rival(zoe, ids));
  await ann.yieldSide();
  expect(ann.record).toMatchObject({ generation: generation(ids), isCopy: true, yielding: { step: 'switched' } });
  return ann;
}

describe('M25 the side of a yield', () => {
  test('is the survivor, even if another side is online', async () => {
    const ann = await alone();
    await ann.hearOf(rival(max, '!'), rival(zoe, 'z'));
    await ann.meet(max, generation('!'));
    await ann.yieldSide();
    expect(ann.record.yielding).toMatchObject({ to: generation('z'), hosts: [zoe], keepsRestrictions: true });
  });

  test.each([
    [14_000, '#'],
    [15_000, '!'],
  ])('is otherwise one that is online, or the first (%i ms after a meeting)', async (ms, ids) => {
    const ann = await alone();
    await ann.hearOf(rival(zoe, '!'), rival(max, '#'));
    await ann.meet(max, generation('#'));
    await ann.world.tabs.pass(ms);
    await ann.yieldSide();
    expect(ann.record.yielding).toMatchObject({ to: generation(ids), keepsRestrictions: false });
  });

  test('is none without a split, and none for `yieldToSurvivor` on the side that survives', async () => {
    const ann = await alone();
    expect(await ann.call(ann.group.yieldSide())).toMatchObject(notRecoverable('no other side'));
    expect(await ann.call(ann.group.yieldToSurvivor())).toMatchObject(notRecoverable('not split'));
    await ann.hearOf(rival(zoe, '!'));
    expect(await ann.call(ann.group.yieldToSurvivor())).toMatchObject(notRecoverable('this side survives'));
    expect([ann.group.yieldState, ann.stop]).toEqual(['possible', undefined]);
  });

  test('is none if a server is on our side', async () => {
    const ann = await alone();
    await ann.hearOf(rival(zoe, 'z'), { host: max, generation: ann.ours, isFixed: true });
    expect(ann.group.yieldState).toBeNull();
  });

  test('is none if our configuration has a server, unless that has left for another side', async () => {
    const ann = await alone();
    const server = await learnerOf(ann);
    server.user.leave();
    await ann.settle();
    const { memberId } = ann.group;
    const { lastSeen } = contextOf(ann.group).replicas.visible;
    const [host = expect.fail()] = ann.group.members.list
      .filter(({ id }) => id !== memberId)
      .map(({ id }) => hostOf(id));
    vi.spyOn(lastSeen, 'wasServer').mockImplementation((id) => id !== memberId);
    await ann.hearOf(rival(zoe, '!'));
    expect(ann.group.yieldState).toBeNull();
    await ann.hearOf(rival(host, '!'));
    expect(ann.group.yieldState).toBe('possible');
  });

  test('is chosen again after the waits of the call', async () => {
    const ann = await alone();
    await ann.hearOf(rival(max, 'y'));
    const call = ann.group.yieldToSurvivor();
    ann.parts.splits.meet(rival(zoe, 'z'));
    await ann.call(call);
    expect(ann.record.generation).toEqual(generation('z'));
  });

  test('changes after a switch only for a survivor, and the way back stays', async () => {
    const ann = await switched('y');
    await ann.hearOf(rival(max, '!'));
    expect(await ann.call(ann.group.yieldSide())).toMatchObject(notRecoverable('it has yielded'));
    await ann.hearOf(rival(max, 'z'));
    await ann.yieldSide();
    expect(ann.record.yielding).toMatchObject({
      step: 'switched',
      to: generation('z'),
      from: ann.ours,
      wasStale: false,
    });
  });

  test('P56 takes no restrictions along if it rejects our recovery', async () => {
    const ann = await alone();
    await ann.hearOf({ ...rival(zoe, ''), isFixed: true, rejected: ann.ours[0]?.id ?? expect.fail() });
    await ann.yieldSide();
    expect(ann.record.yielding).toMatchObject({ to: [], keepsRestrictions: false });
  });
});

describe('M25 a decision that waits', () => {
  test('ends with its split, and does not apply to a later one', async () => {
    const ann = await waiting();
    ann.parts.splits.meet({ host: zoe, generation: ann.ours, isFixed: false });
    expect(ann.group.yieldState).toBeNull();
    await ann.settle();
    await ann.hearOf(rival(zoe, 'y'));
    await ann.meet(zoe, generation('y'));
    expect([ann.stop, ann.group.yieldState]).toEqual([undefined, 'possible']);
    await ann.reopen();
    expect([ann.record.generation, ann.group.yieldState]).toEqual([ann.ours, 'possible']);
  });

  test('follows a host that recovers again', async () => {
    const ann = await waiting();
    await ann.hearOf(rival(zoe, 'zy'));
    expect([ann.stop, ann.group.yieldState]).toEqual([undefined, 'waiting']);
    await ann.meet(zoe, generation('zy'));
    expect([ann.stop, ann.record.generation]).toEqual([expect.stringContaining('is online'), generation('zy')]);
  });

  test('follows the other hosts of the side if the first one joins us', async () => {
    const ann = await waiting();
    await ann.hearOf(rival(max, 'z'), { host: zoe, generation: ann.ours, isFixed: false });
    await ann.meet(max, generation('z'));
    expect(ann.record.yielding).toMatchObject({ step: 'switched', hosts: [max] });
  });

  test('is not taken by a member without a vote, or while the other side is online', async () => {
    const ann = await alone();
    const ben = await learnerOf(ann);
    await ben.hearOf(rival(zoe, 'z'));
    await ben.call(ben.group.yieldSide());
    await ann.hearOf(rival(zoe, 'z'));
    await ann.meet(zoe, generation('z'));
    await ann.call(ann.group.yieldSide());
    expect([ann.record.yielding?.step, ben.record.yielding?.step]).toEqual(['switched', 'switched']);
  });

  test('is not taken with a stale store, which has no vote', async () => {
    const ann = await alone();
    (await learnerOf(ann)).user.leave();
    await ann.user.database.updateGroup(ann.group.id, { isCopy: true });
    await ann.reopen();
    await ann.hearOf(rival(zoe, 'z'));
    await ann.call(ann.group.yieldSide());
    expect(ann.record.yielding?.step).toBe('switched');
  });

  test.each([
    ['isEmpty', true],
    ['savedCommit', Infinity],
  ] as const)('is taken while the configuration is not known (%s)', async (name, value) => {
    const ann = await alone();
    await ann.hearOf(rival(zoe, 'z'));
    vi.spyOn(ann.group.control.replica().member, name, 'get').mockReturnValue(value);
    await ann.call(ann.group.yieldSide());
    expect(ann.record.yielding?.step).toBe('waiting');
  });

  test('is taken again with a new invite, if the side that has refused is offline', async () => {
    const ann = await waiting();
    await ann.meet(zoe, generation('z'));
    await ann.reopen();
    await ann.refuse();
    await ann.openInvite('new');
    expect(ann.record).toMatchObject({ generation: ann.ours, yielding: { step: 'waiting', invite: 'new' } });
  });

  test('ignores an exclusion, an invite, and the hosts of its own generation', async () => {
    const ann = await waiting();
    expect(ann.parts.yielding.onExcluded()).toBe(false);
    await ann.openInvite('new');
    expect([await ann.meet(max, ann.ours), ann.stop]).toEqual([false, undefined]);
  });

  test('is cancelled without a change of the store', async () => {
    const ann = await waiting();
    const { isCopy, staleLog } = ann.record;
    await ann.call(ann.group.cancelYield());
    expect([ann.record.yielding, ann.record.isCopy, ann.record.staleLog]).toEqual([undefined, isCopy, staleLog]);
  });

  test('is not resumed if another tab has cancelled it', async () => {
    const ann = await waiting();
    await ann.user.database.updateGroup(ann.group.id, { yielding: undefined });
    await ann.meet(zoe, generation('z'));
    expect([ann.stop, ann.group.yieldState]).toEqual([undefined, 'possible']);
  });

  test('is resumed only by the primary tab, with one write', async () => {
    const ann = await waiting();
    const tab = await ann.openTab();
    partsOf(tab).yielding.meet(rival(zoe, 'z'), true);
    tab.control.changed();
    await ann.world.tabs.pass(5000);
    expect([ann.record.yielding?.step, tab.status().stopped]).toEqual(['waiting', null]);
    const update = vi.spyOn(ann.user.database, 'updateGroup');
    await ann.meet(zoe, generation('z'));
    expect(update.mock.calls.filter(([, change]) => 'yielding' in change)).toHaveLength(1);
  });
});

describe('M25 after a switch', () => {
  test.each([
    ['that it has left', (ours: Generation) => ours, true],
    ['that has recovered from there', (ours: Generation) => [...ours, ...generation('!')], true],
    ['from before the split', () => [], false],
    ['of a third side', () => generation('!'), false],
  ])('it recognizes the generation %s', async (_, generationOf, isOnLeftSide) => {
    const ann = await switched();
    expect([await ann.meet(max, generationOf(ann.ours)), ann.stop]).toEqual([isOnLeftSide, undefined]);
  });

  test.each([
    { ids: 'z', hasStore: false, returns: false },
    { ids: 'z', hasStore: true, returns: true },
    { ids: '!', hasStore: false, returns: true },
  ])('it returns from a mutual yield if it survives, or has been joined: %o', async ({ ids, hasStore, returns }) => {
    const ann = await switched(ids);
    await ann.meet(zoe, ann.ours, hasStore);
    expect([ann.record.generation, ann.record.isCopy]).toEqual(returns ? [ann.ours, false] : [generation(ids), true]);
  });

  test('a refusal returns it to its side, where it waits for an invite that was not refused', async () => {
    const ann = await switched();
    await ann.refuse();
    await ann.meet(zoe, generation('z'));
    await ann.openInvite(undefined);
    expect([ann.stop, ann.group.yieldState, ann.record.generation]).toEqual([undefined, 'needs-invite', ann.ours]);
    await ann.openInvite('first');
    expect(ann.record.yielding).toMatchObject({ step: 'switched', invite: 'first', refusedInvites: [] });
    await ann.reopen();
    await ann.refuse();
    await ann.openInvite('first');
    expect([ann.stop, ann.record.yielding?.refusedInvites]).toEqual([undefined, ['first']]);
  });

  test('it recognizes the generation that it has left for a later one', async () => {
    const ann = await alone();
    const sighting = { host: zoe, generation: [...ann.ours, ...generation('z')], isRejected: true, isDismissed: false };
    ann.parts.knownSides.hearOf({
      ...sighting,
      seenFrom: ann.ours[0]?.id ?? null,
      version: 0,
      members: [ann.group.memberId],
    });
    await ann.yieldSide();
    expect(await ann.meet(max, ann.ours)).toBe(true);
  });

  test('a cancellation fails if the other side admits it during the call', async () => {
    const ann = await switched();
    const { database } = ann.user;
    const before = ann.record;
    await database.updateGroup(ann.group.id, { yielding: undefined });
    vi.spyOn(database, 'group').mockResolvedValueOnce(before);
    expect(await ann.call(ann.group.cancelYield())).toMatchObject(notRecoverable('is not waiting'));
    expect(ann.record.generation).toEqual(generation('z'));
  });

  test('a cancellation leaves a store stale that was stale before', async () => {
    const ann = await alone();
    await ann.hearOf(rival(zoe, 'z'));
    await ann.user.database.updateGroup(ann.group.id, { isCopy: true });
    await ann.yieldSide();
    await ann.call(ann.group.cancelYield());
    expect(ann.record).toMatchObject({ generation: ann.ours, isCopy: true });
  });
});

test('M25 `cancelYield` fails without a decision, and stops nothing', async () => {
  const ann = await alone();
  const tab = await ann.openTab();
  expect(await ann.call(tab.cancelYield())).toMatchObject(notRecoverable('is not waiting'));
  expect([tab.status().stopped, contextOf(tab).replicas.isPrimary()]).toEqual([null, false]);
});

test('M25 a command that is on its way to the outbox is stored before the yield stops the group', async () => {
  const ann = await alone();
  const ben = await learnerOf(ann);
  ann.user.leave();
  await ben.hearOf(rival(zoe, 'z'));
  ben.group.propose('late').catch(() => undefined);
  await ben.yieldSide();
  expect(ben.group.pending.map(({ command }) => command)).toEqual(['late']);
});

test('M25 a secondary tab takes over the store before it yields', async () => {
  const ann = await alone();
  const tab = await ann.openTab();
  partsOf(tab).splits.meet(rival(zoe, 'z'));
  await ann.call(tab.yieldSide());
  expect(await ann.call(ann.group.propose('after the yield'))).toMatchObject({ code: 'RECOVERED' });
});

describe('with access control', () => {
  /** Yields under a policy that trusts the other side, which is offline. */
  async function yieldUnder({ group, parts, world }: Page, hasRestricted = false): Promise<{ retained: number }> {
    const retainLost = vi.fn(() => () => Promise.resolve());
    const recovery = {
      retainLost,
      distrusts: () => false,
      hasRestrictedSignerOf: () => Promise.resolve(hasRestricted),
    };
    const watch = { recovery, otherSides: { browsers: [] } } as unknown as SideWatch;
    await world.tabs.outcome(new Yielding(contextOf(group), parts, watch, null).begin(false));
    return { retained: retainLost.mock.calls.length };
  }

  test.each([
    { ids: 'z', waits: false, retained: 1 },
    { ids: 'z', waits: true, retained: 0 },
    { ids: '!', waits: false, retained: 0 },
  ])('P56 restrictions are retained only at a switch to the survivor: %o', async ({ ids, waits, retained }) => {
    const ann = await alone();
    if (waits) await learnerOf(ann);
    await ann.hearOf(rival(zoe, ids));
    expect(await yieldUnder(ann)).toEqual({ retained });
  });

  test('P49 an ended link keeps nobody from joining a side that does not survive', async () => {
    const ann = await alone();
    await ann.hearOf(rival(zoe, '!'));
    await yieldUnder(ann, true);
    expect(ann.record.generation).toEqual(generation('!'));
  });
});
