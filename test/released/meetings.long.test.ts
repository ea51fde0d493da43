/** The sign-outs, guests, room names and replay digests of release 0.6.0. README.md describes the stored groups. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { resolveRoom } from '../../src/features/rooms/resolve-room.ts';
import { deriveRoomKey } from '../../src/features/rooms/room-key.ts';
import { isOpenRoom } from '../../src/identity/group-room.ts';
import type { GroupId, NodeId } from '../../src/ids.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { LevelDatabase } from '../../src/node/index.ts';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { extract, madeBy } from './archives.ts';
import { notesBy, signedNotesBy } from './server-groups.ts';
import { builds, mixedPairs, openHost } from './virtual-hosts.ts';
import { watchLevelDb } from './watch-leveldb.ts';

interface Made {
  readonly groups: Readonly<Record<'team' | 'room', GroupId>>;
  readonly members: Readonly<Record<'ann' | 'ben' | 'eve' | 'gus', NodeId>>;
  readonly record: object;
}

const made = madeBy('29316d1d') as Made;
const isLevelBusy = watchLevelDb();
const autopilot = { minVoters: 3 };
const notes = notesBy(defineMachine);
const storedNotes = ['by the guest', 'before the sign-out'];

async function openStore(tabs: Tabs, user: 'ann' | 'ben' | 'gus') {
  const folder = temporaryFolder();
  extract('29316d1d', 'clients.br', folder);
  const database = await LevelDatabase.open(join(folder, user));
  onTestFinished(() => database.close());
  tabs.isDiskBusy = isLevelBusy;
  const host = tabs.hostOn(database, database.host, {});
  onTestFinished(() => host.close());
  const record = (await database.group(made.groups.team)) ?? expect.fail('the group is not stored');
  const openTeam = (machine = notes) => tabs.opened(host.open(machine, record, { autopilot, guest: user === 'gus' }));
  return { host, database, record, openTeam };
}

test('V11 a stored sign-out is no copy, and the other members resume', async () => {
  const tabs = new Tabs();
  const store = await openStore(tabs, 'ann');
  expect(store.record).toMatchObject(made.record);
  const ann = await store.openTeam();
  expect(ann.state).toEqual(storedNotes);
  expect(ann.status()).toMatchObject({ copies: 1, quorum: { missing: [made.members.ben] } });

  const ben = await (await openStore(tabs, 'ben')).openTeam();
  const gus = await (await openStore(tabs, 'gus')).openTeam();
  await tabs.outcome(gus.propose('today'));
  for (const group of [ann, ben, gus]) {
    await tabs.outcome(group.barrier());
    expect(group.state).toEqual([...storedNotes, 'today']);
    expect(group.status().member.replayDifference).toBeUndefined();
  }
});

test('C19 a stored digest reveals an edited reducer', async () => {
  const edited = defineMachine({
    name: 'notes',
    initial: [] as readonly string[],
    apply: (state, command: string) => ({ state: [command, ...state], result: 0 }),
  });
  const ann = await (await openStore(new Tabs(), 'ann')).openTeam(edited);
  expect(ann.status().member.replayDifference?.index).toBeGreaterThan(0);
});

test('a renamed room reopens by its old name, and is listed under the new one', async () => {
  const tabs = new Tabs();
  const [kitchen, garden] = await Promise.all([deriveRoomKey('kitchen'), deriveRoomKey('garden')]);
  const machine = signedNotesBy(defineMachine);
  const request = { signaling: signalingUrl, wanted: null, isJoinOnly: true };
  const ann = await openStore(tabs, 'ann');
  const { id } = await tabs.opened(resolveRoom(ann.host, machine, kitchen, request));
  expect(id).toBe(made.groups.room);

  const ben = await openStore(tabs, 'ben');
  const newcomer = await tabs.outcome(resolveRoom(ben.host, machine, garden, request));
  await tabs.outcome(newcomer.propose('today'));
  expect(newcomer.state.map(({ text }) => text)).toEqual(['before the removal', 'after the renaming', 'today']);
  const record = await ann.database.group(id);
  expect(record?.rooms?.filter(isOpenRoom)).toMatchObject([{ id: garden.id }]);
});

test.each(mixedPairs)('V15 a leader of %s gives no vote to a guest of %s', async (ofLeader, ofOthers) => {
  const tabs = new Tabs();
  const host = openHost(tabs, 0, builds[ofLeader]);
  const leader = await tabs.opened(host.create(notesBy(builds[ofLeader].defineMachine), signalingUrl, { autopilot }));
  const build = builds[ofOthers];
  const visit = (number: number, guest: boolean) =>
    tabs.opened(openHost(tabs, number, build).join(notesBy(build.defineMachine), leader.invite, { autopilot, guest }));
  const guest = await visit(1, true);
  const other = await visit(2, false);
  await tabs.pass(10_000);
  expect(await tabs.outcome(guest.propose('hello'))).toBe(1);
  const voters = leader.members.list.filter(({ kind }) => kind === 'voter').map(({ id }) => id);
  expect(new Set(voters)).toEqual(new Set([leader.memberId, other.memberId]));
});
