/** K15: pages in which 0.4.0 has run a machine without `previous`, and has stored a snapshot of the wrong state. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, test } from 'vitest';
import type * as Features from '../../src/features/index.ts';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import type { SnapshotPolicy } from '../../src/host/snapshots-option.ts';
import { defineMachine } from '../../src/machine/reducer.ts';
import { statelessMachine } from '../../src/machine/stateless-machine.ts';
import { Browsers } from '../features/access-control/browsers.ts';
import { signalingUrl } from '../host/tabs.ts';
import { unpackModules } from './released-package.ts';

const source = unpackModules('e52f9690');
const load = (path: string): Promise<unknown> => import(pathToFileURL(join(source, path)).href);
const released = {
  ...((await load('../chunks/base-BKh8SUDf.js')) as { Host: typeof Host }),
  ...((await load('../chunks/features-CX9LyRH0.js')) as typeof Features),
  ...((await load('index.js')) as { defineMachine: typeof defineMachine }),
};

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

/** An owner who is the only voter, and an editor. */
class Team extends Browsers {
  invite = '';
  readonly #hosts: Host[] = [];

  /** Creates the group with one command, and closes both pages. */
  async start(upgrades = true): Promise<this> {
    const host = (this.#hosts[leader] = await this.browser(leader));
    const created = await this.opened(host.create(v1, signalingUrl, fixed));
    this.invite = created.invite;
    await this.outcome(created.propose('milk'));
    const owner = await this.reload(leader, upgrades ? withPrevious : v1);
    await this.outcome(owner.upgrade());
    await this.outcome((await this.reload(follower, withPrevious)).read());
    await this.pass(1000);
    this.close(follower);
    this.close(leader);
    return this;
  }

  close(number: number): void {
    this.#hosts[number]?.close();
  }

  async reload(number: number, machine = withoutPrevious, snapshots: SnapshotPolicy = {}): Promise<List> {
    this.close(number);
    const host = (this.#hosts[number] = await this.browser(number));
    return this.opened(host.join(machine, this.invite, { ...fixed, snapshots }));
  }

  /** Opens a page with 0.4.0, and waits until it has stored the wrong state. */
  async spoil(number: number, trailingEntries: number): Promise<List> {
    this.close(number);
    const host = (this.#hosts[number] = new released.Host({
      database: this.databases[number] ?? expect.fail(),
      clock: this.clock,
      features: released.features,
      connector: this.network.connector(this.host(number), 7),
      fillRandom: (bytes) => bytes.set(crypto.getRandomValues(new Uint8Array(bytes.length))),
      idle: () => undefined,
      release: () => undefined,
    }));
    const options = { ...fixed, snapshots: { trailingEntries } };
    const group = await this.opened(host.join(released.defineMachine({ ...rules, version: 2 }), this.invite, options));
    await this.pass(3000);
    expect(group.state).toEqual([]);
    await this.outcome(group.snapshot());
    await this.pass(100);
    return group;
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
    const team = await new Team().start();
    await team.spoil(number, 1000);
    const group = await team.reload(number, machine, { trailingEntries: 0 });
    await team.untilRight(group);
    expect(group.me?.role).toBe(number === leader ? 'owner' : 'editor');
    await team.until(() => group.status().member.snapshotError === null, 'a new snapshot');
    expect((await team.reload(number, machine)).state).toEqual(['milk']);
  });

  test.each([true, false])('a follower with a compacted log gets the state (upgraded: %s)', async (upgrades) => {
    const team = await new Team().start(upgrades);
    await team.spoil(follower, 0);
    const editor = await team.reload(follower, machine);
    await team.untilRight(editor, await team.reload(leader, withPrevious));
    expect(editor.me?.role).toBe('editor');
  });

  test('a leader with a compacted log gets the state from its follower, which keeps it', async () => {
    const team = await new Team().start();
    const editor = await team.reload(follower, withPrevious);
    await team.spoil(leader, 0);
    await team.pass(20_000);
    expect((await team.outcome(editor.read())).value).toEqual(['milk']);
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
  const team = await new Team().start();
  await team.spoil(leader, 0);
  const editor = await team.reload(follower);
  await team.until(() => editor.status().member.halted?.code === 'DIVERGED', 'the refusal');
  const owner = await team.reload(leader);
  await team.until(() => owner.status().member.halted?.code === 'DIVERGED', 'the leader to halt');
  expect((await team.reload(follower)).state).toEqual(['milk']);
});

test('K15 a wrong state without a right one stays halted, and reaches no newcomer', async () => {
  const team = await new Team().start();
  await team.spoil(leader, 7);
  const owner = await team.reload(leader);
  await team.pass(30_000);
  await expect(team.outcome(owner.read())).rejects.toMatchObject({ code: 'DIVERGED' });
  const server = await team.opened((await team.browser(2)).join(statelessMachine, team.invite, fixed));
  await team.pass(10_000);
  expect(server.status().member.applied).toBe(0);
});

test('K15 one right voter repairs the two others', async () => {
  const team = await new Team().start();
  const owner = await team.reload(leader);
  const others = [await team.reload(follower), await team.reload(2)];
  await team.untilRight(...others);
  for (const { memberId } of others) await team.outcome(owner.members.promote(memberId, { timeoutMs: 60_000 }));
  await team.pass(1000);
  for (const number of [leader, follower, 2]) team.close(number);
  await team.spoil(leader, 0);
  team.close(leader);
  await team.spoil(follower, 0);
  const pages = [await team.reload(leader), await team.reload(follower)];
  await team.pass(10_000);
  await team.untilRight(...pages, await team.reload(2));
});

test('K15 a snapshot in which no command has taken effect halts a page that has no peer and no log', async () => {
  const team = await new Team().start();
  await team.spoil(follower, 0);
  const editor = await team.reload(follower);
  expect(editor.status().member.halted?.code).toBe('DIVERGED');
});
