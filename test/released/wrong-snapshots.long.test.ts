/** K15: pages in which 0.4.0 has run a machine without `previous`, and has stored a snapshot of the wrong state. */
import { describe, expect, test } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import type { SnapshotPolicy } from '../../src/host/snapshots-option.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { Browsers } from '../features/access-control/browsers.ts';
import { filesOf } from './archives.ts';
import { openKeyValues } from './key-value-stores.ts';

type List = Group<string[], string, null>;
const rules = {
  name: 'list',
  initial: [] as string[],
  may: 'editor',
  apply: (list: string[], item: string) => ({ state: [...list, item], result: null }),
} as const;
const v1 = defineMachine(rules);
const withPrevious = defineMachine({ ...rules, version: 2, previous: v1 });
const withoutPrevious = defineMachine({ ...rules, version: 2 });
const fixed = { autopilot: false };
const leader = 0;
const follower = 1;

/** The folders of `wrong-snapshots.br`, which README.md describes. */
type Scene =
  | `page ${number} has its log`
  | `page ${number} has no log`
  | 'no upgrade'
  | 'short log'
  | 'right follower'
  | 'three voters';

/** An owner who is the only voter, and an editor. */
class Team extends Browsers {
  invite = '';
  readonly #hosts: Host[] = [];

  static async of(scene: Scene): Promise<Team> {
    const team = new Team();
    team.invite = new TextDecoder().decode(filesOf('e52f9690', 'wrong-snapshots.br')[`${scene}/invite`]);
    for (const number of scene === 'three voters' ? [leader, follower, 2] : [leader, follower])
      team.databases[number] = await openKeyValues('e52f9690', 'wrong-snapshots.br', `${scene}/${number}`);
    return team;
  }

  async reload(number: number, machine = withoutPrevious, snapshots: SnapshotPolicy = {}): Promise<List> {
    this.#hosts[number]?.close();
    const host = (this.#hosts[number] = await this.browser(number));
    return this.opened(host.join(machine, this.invite, { ...fixed, snapshots }));
  }

  async untilRight(...groups: List[]): Promise<void> {
    const isRight = (group: List): boolean => group.state[0] === 'milk' && group.status().member.halted === null;
    await this.until(() => groups.every(isRight), 'the right state', 20);
  }
}

describe.each([
  ['without `previous`', withoutPrevious],
  ['with `previous` again', withPrevious],
])('K15 after an update of Flotilla, %s', (_, machine) => {
  test.each([leader, follower])('page %d replays its complete log, without any peer', async (number) => {
    const team = await Team.of(`page ${number} has its log`);
    const group = await team.reload(number, machine, { trailingEntries: 0 });
    await team.untilRight(group);
    expect(group.me?.role).toBe(number === leader ? 'owner' : 'editor');
    await team.until(() => group.status().member.snapshotError === null, 'a new snapshot');
    expect((await team.reload(number, machine)).state).toEqual(['milk']);
  });

  test.each([true, false])('a follower with a compacted log gets the state (upgraded: %s)', async (upgrades) => {
    const team = await Team.of(upgrades ? 'page 1 has no log' : 'no upgrade');
    const editor = await team.reload(follower, machine);
    await team.untilRight(editor, await team.reload(leader, withPrevious));
    expect(editor.me?.role).toBe('editor');
  });

  test('a leader with a compacted log gets the state from its follower, which keeps it', async () => {
    const team = await Team.of('right follower');
    const editor = await team.reload(follower, withPrevious);
    const owner = await team.reload(leader, machine);
    await team.untilRight(owner, editor);
    await team.outcome(editor.propose('tea'));
    expect((await team.outcome(owner.read())).value).toEqual(['milk', 'tea']);
    // Only the user whose state was wrong is told that it has been replaced (C32).
    const hosts = [owner, editor].map(({ control }) => control.owner);
    expect(hosts).toMatchObject([true, false].map((hasUndismissed) => ({ replacements: { hasUndismissed } })));
  });
});

test('K15 a page that lags refuses the wrong snapshot of its leader, and both report it', async () => {
  const team = await Team.of('page 0 has no log');
  // A log-only member cannot tell that its snapshot is wrong.
  const logOnly = await team.browser(leader);
  await team.opened(logOnly.join(statelessMachine, team.invite, fixed));
  const editor = await team.reload(follower);
  await team.until(() => editor.status().member.halted?.code === 'DIVERGED', 'the refusal');
  logOnly.close();
  const owner = await team.reload(leader);
  await team.until(() => owner.status().member.halted?.code === 'DIVERGED', 'the leader to halt');
  expect((await team.reload(follower)).state).toEqual(['milk']);
});

test('K15 a wrong state without a right one stays halted, and reaches no newcomer', async () => {
  const team = await Team.of('short log');
  const owner = await team.reload(leader);
  await team.pass(30_000);
  await expect(team.outcome(owner.read())).rejects.toMatchObject({ code: 'DIVERGED' });
  const server = await team.opened((await team.browser(2)).join(statelessMachine, team.invite, fixed));
  await team.pass(10_000);
  expect(server.status().member.applied).toBe(0);
});

test('K15 one right voter repairs the two others', async () => {
  const team = await Team.of('three voters');
  const pages = [await team.reload(leader), await team.reload(follower)];
  await team.pass(10_000);
  await team.untilRight(...pages, await team.reload(2));
});

test('K15 a snapshot in which no command has taken effect halts a page that has no peer and no log', async () => {
  const team = await Team.of('page 1 has no log');
  const editor = await team.reload(follower);
  expect(editor.status().member.halted?.code).toBe('DIVERGED');
});
