/** Changing sides is durable, and gives nobody a permission back. `split.long.test.ts` covers the copies. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { splitInTwo, SplitWorld, type User } from './split-world.ts';

const machine = defineMachine({
  name: 'list',
  initial: [] as string[],
  may: 'editor',
  apply: (state, command: string) => ({ state: [...state, command], result: state.length + 1 }),
});

const idOf = ({ group }: User) => group.me?.id ?? expect.fail();
const recordOf = ({ disk, group }: User) => disk.groups.get(group.id) ?? expect.fail();

/** Four owners have met, and left. Only the creator can still write. */
async function owners() {
  const world = new SplitWorld({ machine });
  const { tabs } = world;
  const ids: ReturnType<typeof idOf>[] = [];
  const users = await world.meet(['eve', 'ann', 'ben'], async ([first = expect.fail(), ...others]) => {
    ids.push(...others.map(idOf));
    for (const id of ids) await tabs.outcome(first.group.users.setRole(id, 'owner'));
    await tabs.until(() => others.every(({ group }) => group.me?.role === 'owner'), 'the roles');
  });
  const [creator = expect.fail(), eve = expect.fail(), ann = expect.fail(), ben = expect.fail()] = users;
  return { world, tabs, creator, ann, ben, eve, evesId: ids[0] ?? expect.fail() };
}

/** Makes this user's side the one that yields, as a server on the other side would. Otherwise random ids decide. */
async function outrank(user: User): Promise<void> {
  const { group, rivals = [] } = recordOf(user);
  await user.database.updateGroup(group, { rivals: rivals.map((rival) => ({ ...rival, isFixed: true })) });
  await user.open();
}

test.each(['shorter', 'longer'])(
  'P19 a side that started from the %s log repeats its removal after yielding',
  async (log) => {
    const { world, tabs, creator, ann, ben, evesId } = await owners();
    // Each reload starts a term, so Ben's log ends beyond Ann's removal in both index and term.
    for (let i = 0; i < 8; i++) {
      await creator.open();
      await creator.write('without Ann');
    }
    await ben.open();
    if (log === 'longer') await tabs.outcome(creator.group.users.remove(evesId));
    await world.converge([creator, ben]);
    await tabs.outcome(ben.group.barrier());
    ben.leave();
    await tabs.pass(15_000);
    creator.leave();
    for (const user of [ann, ben]) await user.continueAlone();
    const [yielding, survivor] = log === 'shorter' ? ([ann, ben] as const) : ([ben, ann] as const);
    await world.confront(ann, ben);
    await outrank(yielding);
    await tabs.outcome(yielding.group.barrier());
    if (log === 'shorter') await tabs.outcome(ann.group.users.remove(evesId));
    // A removal that is still in the outbox would be sent again anyway.
    await tabs.pass(5000);
    const listed = () => survivor.group.users.list.map(({ id }) => id);
    expect(listed()).toContain(evesId);

    await yielding.yield();
    await world.converge([ann, ben]);
    await tabs.pass(5000);
    expect(listed()).not.toContain(evesId);
  },
);

test.each(['the survivor', 'a third side'])(
  'P14 a browser that has yielded does not follow a demoted owner who recovers %s',
  async (side) => {
    const { world, tabs, ann, ben, eve, evesId } = await owners();
    for (const user of [ann, ben]) await user.continueAlone();
    const [survivor, other] = await world.confront(ann, ben);
    const { generation } = recordOf(survivor);
    await tabs.outcome(other.group.users.setRole(evesId, 'editor'));
    await tabs.pass(5000);
    await tabs.outcome(other.group.yieldToSurvivor());
    other.leave();
    if (side === 'the survivor') {
      await eve.open();
      await tabs.until(() => eve.group.status().stopped !== null, 'Eve to step down');
      await eve.open();
      await world.converge([survivor, eve]);
      await tabs.pass(5000);
      eve.leave();
      await tabs.pass(15_000);
    }
    survivor.leave();
    await eve.continueAlone();

    const conflicts: string[] = [];
    (await other.open()).on('conflict', ({ code }) => conflicts.push(code));
    await eve.open();
    await tabs.pass(10_000);
    expect(recordOf(other).generation).toEqual(generation);
    expect([other.group.state.join(), other.group.split]).toEqual([`shared,${other.name}`, null]);
    expect(conflicts).toContain('RECOVERED_TWICE');
  },
);

test('M25 the primary tab commits nothing more once a secondary tab has yielded', async () => {
  const { tabs, survivor, other } = await splitInTwo();
  survivor.leave();
  const second = await other.openTab(1);
  await tabs.outcome(second.barrier());
  await tabs.outcome(second.yieldToSurvivor());
  await expect(other.write('after the yield')).rejects.toMatchObject({ code: 'RECOVERED' });
});

test('M21 a newcomer stores the generation that it has adopted, and is still a member after a reload', async () => {
  const world = new SplitWorld();
  const [, ann = expect.fail()] = await world.meet(['ann']);
  await ann.continueAlone();
  const newcomer = await world.user('newcomer');
  for (const user of [ann, newcomer]) await user.open();
  await newcomer.write('joined');
  expect(recordOf(newcomer).generation).toEqual(recordOf(ann).generation);
  await newcomer.open();
  await newcomer.write('reloaded');
  expect(await world.converge([ann, newcomer])).toEqual(['shared', 'ann', 'joined', 'reloaded']);
});

test('M24 a read-only browser of the surviving side asks nobody to yield', async () => {
  const { world, tabs, survivor, other } = await splitInTwo();
  await other.database.updateGroup(other.group.id, { rivals: [] });
  other.leave();
  const reader = await world.user('reader');
  reader.link = survivor.group.readOnlyInvite;
  await reader.open();
  await world.converge([survivor, reader]);
  survivor.leave();
  await other.open();
  await tabs.pass(10_000);
  expect(other.group.split).toBeNull();
});

test('P14 a browser that has stepped down still knows a demotion that the recovery has lost', async () => {
  const { tabs, creator, ann, eve, evesId } = await owners();
  for (const user of [ann, eve]) await user.continueAlone();
  await tabs.outcome((await creator.open()).users.setRole(evesId, 'editor'));
  await tabs.pass(5000);
  await ann.open();
  await tabs.until(() => creator.group.status().stopped !== null, 'the creator to step down');
  ann.leave();
  await creator.open();
  await eve.open();
  await tabs.pass(10_000);
  expect([creator.group.state.join(), creator.group.split]).toEqual(['shared,last', null]);
});

test.each([
  { lost: 'nothing', reported: [] },
  { lost: 'an admission', reported: [] },
  { lost: 'a command', reported: [['mine']] },
  { lost: 'a demotion', reported: [[null]] },
])("I4 a side that yields and loses $lost does not report its recovery's own entries", async ({ lost, reported }) => {
  const { world, tabs, ann, ben, evesId } = await owners();
  for (const user of [ann, ben]) {
    await tabs.outcome((await user.open()).recover({ acceptDataLoss: true }));
    await user.open();
    await tabs.pass(5000);
    if (lost === 'an admission') {
      const newcomer = await world.user(`guest of ${user.name}`);
      newcomer.link = user.group.invite;
      await newcomer.open();
      await tabs.until(() => user.group.users.list.some(({ id }) => id === newcomer.group.me?.id), 'the admission');
      newcomer.leave();
      await tabs.pass(15_000);
    }
    user.leave();
  }
  const [, other] = await world.confront(ann, ben);
  if (lost === 'a command') await other.write('mine');
  if (lost === 'a demotion') await tabs.outcome(other.group.users.setRole(evesId, 'editor'));
  await tabs.pass(5000);

  await other.yield();
  const causes: unknown[] = [];
  other.group.on('conflict', ({ code, cause }) => {
    if (code === 'COPIED') causes.push((cause as { command: unknown }[]).map(({ command }) => command));
  });
  await tabs.pass(15_000);
  await world.converge([ann, ben]);
  expect(causes).toEqual(reported);
  expect(await tabs.outcome(other.group.listCopies())).toHaveLength(reported.length);
});
