/** `group.me`, `group.users` and `group.invites` in virtual time, and upgrades that enable access control. */
import { describe, expect, test } from 'vitest';
import type { HostId, PersonId } from '../../src/ids.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Groups } from './groups.ts';

type Seats = Readonly<Record<string, PersonId>>;
type Command = { readonly take: string } | { readonly free: string };

/** A user may free only their own seat. An owner may free any seat. */
const seats = defineMachine({
  name: 'seats',
  initial: {},
  may: (state: Seats, command: Command, { id, role }) =>
    'take' in command ? state[command.take] === undefined : state[command.free] === id || role === 'owner',
  apply: (state: Seats, command: Command, { author }) => {
    if ('take' in command) return { state: { ...state, [command.take]: author.id }, result: author.role };
    const { [command.free]: _freed, ...others } = state;
    return { state: others, result: author.role };
  },
});

const B = 'B' as PersonId;
const C = 'C' as PersonId;

/** Checks that a call fails with `NOT_ALLOWED`, and that its message matches `reason`. */
async function refused(groups: Groups<Seats, Command, string>, call: Promise<unknown>, reason: RegExp): Promise<void> {
  const error = await groups.error(call);
  expect(error).toMatchObject({ code: 'NOT_ALLOWED', outcome: 'not-done' });
  expect(String(error)).toMatch(reason);
}

async function seated(): Promise<Groups<Seats, Command, string>> {
  const groups = new Groups<Seats, Command, string>(seats, ['A.1', 'B.1', 'C.1']);
  await groups.until(() => ['A.1', 'B.1', 'C.1'].every((name) => groups.group(name).me !== null), 'access control');
  return groups;
}

describe('users', () => {
  test('group.me identifies the local user, and users.list lists all users with their devices', async () => {
    const groups = await seated();
    const group = groups.group('B.1');
    expect(group.me).toEqual({ id: 'B', role: 'owner', device: 'B' });
    expect(group.me).toBe(group.me);
    expect(group.users.list.map(({ id, devices }) => [id, devices])).toEqual([
      ['A', ['A']],
      ['B', ['B']],
      ['C', ['C']],
    ]);
    expect(group.users.list).toBe(group.users.list);
  });

  test('what `may` does not allow is refused, and changes nothing', async () => {
    const groups = await seated();
    const ada = groups.group('A.1');
    const ben = groups.group('B.1');
    await groups.value(ada.users.setRole(B, 'editor'));
    expect(await groups.value(ada.propose({ take: 'window' }))).toBe('owner');
    await refused(groups, ben.propose({ free: 'window' }), /does not allow/);
    await refused(groups, ben.propose({ take: 'window' }), /does not allow/);
    expect(await groups.value(ben.propose({ take: 'door' }))).toBe('editor');
    expect(ben.state).toEqual({ window: 'A', door: 'B' });
  });

  test('users.remove() returns the revoked invites and their replacement links', async () => {
    const groups = await seated();
    const group = groups.group('A.1');
    const link = await groups.value(group.invites.create({ role: 'reader', uses: 3, label: 'for the class' }));
    expect(group.invites.list).toMatchObject([{ role: 'reader', uses: 3, label: 'for the class', by: 'A', link }]);
    await groups.value(group.users.linkDevice());
    const ended = await groups.value(group.users.remove(C));
    expect(ended).toMatchObject([
      { label: 'for the class', endedBy: 'A', link },
      { isForDevice: true, newLink: null },
    ]);
    const newLink = ended[0]?.newLink;
    expect(group.invites.list.at(-1)).toMatchObject({ role: 'reader', uses: 3, label: 'for the class', link: newLink });
    expect(newLink).not.toBe(link);
    expect(group.users.list.map(({ id }) => id)).toEqual(['A', 'B']);
    await groups.until(() => groups.group('C.1').me === null, 'the removal to be known');
  });

  test('an invite can be revoked, and a link for a device lasts ten minutes', async () => {
    const groups = await seated();
    const group = groups.group('B.1');
    await groups.value(group.invites.create());
    const [invite] = group.invites.list;
    if (invite === undefined) throw new Error('there is no invite');
    await groups.value(group.invites.revoke(invite.id));
    await groups.value(group.users.linkDevice());
    const now = groups.process('B.1').clock.wallTime();
    expect(group.invites.list).toMatchObject([{ endedBy: 'B' }, { isForDevice: true, uses: 1, endedBy: null }]);
    expect((group.invites.list[1]?.until ?? 0) - now).toBeGreaterThan(9 * 60_000);
    await expect(group.invites.create({ uses: 0 })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });

  test('the presence name is copied to users.list, debounced while it is being typed', async () => {
    const groups = await seated();
    const group = groups.group('B.1');
    for (const name of ['B', 'Be', 'Ben']) {
      group.presence.set({ name });
      group.control.changed();
    }
    await groups.until(() => groups.group('A.1').users.list.some(({ name }) => name !== ''), 'a name');
    expect(groups.group('A.1').users.list.map(({ name }) => name)).toEqual(['', 'Ben', '']);
  });

  test('P7 takeOver() is refused while an owner is active, and the last owner cannot be removed', async () => {
    const groups = await seated();
    const ada = groups.group('A.1');
    const ben = groups.group('B.1');
    for (const user of [B, C]) await groups.value(ada.users.setRole(user, 'editor'));
    await refused(groups, ben.users.takeOver(), /30 days/);
    await refused(groups, ada.users.removeDevice('A' as HostId), /last owner/);
  });
});

describe('a group without access control', () => {
  const before = defineMachine({
    name: 'list',
    initial: [] as readonly string[],
    apply: (state, item: string, { author }) => ({ state: [...state, `${author?.id ?? '?'}: ${item}`], result: null }),
  });
  const after = defineMachine({
    name: 'list',
    version: 2,
    migrateCommand: (command) => command,
    revertCommand: (command: string) => command,
    previous: before,
    initial: [] as readonly string[],
    may: 'editor',
    apply: (state, item: string, { author }) => ({ state: [...state, `${author.id}: ${item}`], result: null }),
  });

  test('P15 enables it by upgrading to a version with `may`, and keeps the commands that cross it', async () => {
    const names = ['A.1', 'B.1', 'C.1'];
    const groups = new Groups<readonly string[], string, null>(before, names);
    await groups.value(groups.group('A.1').propose('one'));
    for (const name of names) {
      groups.close(name);
      groups.code.set(name, after);
      groups.reopen(name);
    }
    // Newer code alone changes nothing.
    await groups.value(groups.group('B.1').propose('two'));
    expect(groups.group('B.1').me).toBeNull();

    const upgraded = groups.group('C.1').upgrade({ timeoutMs: 60_000 });
    const proposed = names.map((name) => groups.group(name).propose(`by ${name}`, { timeoutMs: 60_000 }));
    await groups.value(upgraded);
    await groups.value(Promise.all(proposed));
    await groups.value(groups.group('A.1').propose('last'));
    // All three have created this group.
    expect(groups.group('A.1').users.list.map(({ id, role }) => [id, role])).toEqual([
      ['A', 'owner'],
      ['B', 'owner'],
      ['C', 'owner'],
    ]);
    const { state } = groups.group('A.1');
    expect(state.slice(0, 2)).toEqual(['?: one', '?: two']);
    expect(state.at(-1)).toBe('A: last');
    expect(state).toHaveLength(6);
  });
});
