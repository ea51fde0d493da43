/** When members seal a group, alone and beside hosts of the previous release. */
import { describe, expect, test } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import type { OpeningOptions } from '../../src/host/opening-options.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { defineByteMachine } from '../../src/machine/define/define-byte-machine.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { previous, refused } from '../released/archives.ts';
import { unsealed } from '../released/unsealed.ts';
import { builds, openHost } from '../released/virtual-hosts.ts';
import { signalingUrl, Tabs } from './tabs.ts';

type Build = (typeof builds)['today'];
type Draws = Group<readonly number[], string, number>;
type Machine = MachineDefinition<readonly number[], string, number>;

const { today, [previous]: released, [refused]: sealless } = builds;
/** 1.0.0-rc.2 as a member meets it if a host of 1.0.0-rc.3 relays between them. A direct link is refused. */
const relayed: Build = { ...sealless, wireMinor: released.wireMinor };
const manual = { autopilot: false } as const;

/** Its result is 1 if the command has run sealed, and otherwise 0. The command `draw` also stores a random number. */
function drawsOf(build: Build, more: object = {}): Machine {
  return build.defineMachine({
    name: 'draws',
    initial: [] as readonly number[],
    apply: (drawn, command: string, { wallTime }) => ({
      state: [...drawn, command === 'draw' ? Math.random() : 0],
      result: Number(Date.now() === wallTime),
    }),
    ...more,
  });
}

const second = (build: Build, more: object = {}): Machine =>
  drawsOf(build, {
    version: 2,
    previous: drawsOf(build, more),
    migrateCommand: String,
    revertCommand: String,
    ...more,
  });

const sealingOf = (group: Draws): string => group.control.replica().member.components.machine.sealing.state.kind;
const isStrict = (group: Draws): boolean =>
  typeof group.control.replica().member.components.machine.seal?.strictSince === 'number';
const versionOf = (group: Draws): number | null => group.control.replica().member.machineVersion;
const haltOf = (group: Draws): string | undefined => group.status().member.halted?.code;

class Site extends Tabs {
  invite = '';
  readonly #hosts: Host[] = [];
  readonly #options: OpeningOptions<unknown>;

  constructor(options: OpeningOptions<unknown> = manual) {
    super();
    this.#options = options;
  }

  /** Opens or reloads tab `number`. The first call creates the group. */
  async load(number: number, build: Build, machine: Machine = drawsOf(build), invite = this.invite): Promise<Draws> {
    this.leave(number);
    this.databases[number] ??= new MemoryDatabase(await makeIdentity());
    const host = (this.#hosts[number] = openHost(this, number, build));
    const opening = invite
      ? host.join(machine, invite, this.#options)
      : host.create(machine, signalingUrl, this.#options);
    const group = await this.outcome(opening);
    await this.pass(1000);
    this.invite ||= group.invite;
    return group;
  }

  leave(number: number): void {
    this.#hosts[number]?.close();
  }

  async promote(leader: Draws, ...others: Draws[]): Promise<void> {
    for (const { memberId } of others) await this.outcome(leader.members.promote(memberId));
  }

  async handOver(leader: Draws, successor: Draws): Promise<void> {
    await this.promote(leader, successor);
    await this.outcome(leader.members.transferLeadership(successor.memberId));
    await this.pass(1000);
  }
}

describe('C35 a new group', () => {
  test.each([
    ['the leader', 0],
    ['a follower', 1],
  ])('is sealed with its first command from %s, which is predicted with the seal', async (_, writer) => {
    const site = new Site();
    const groups = [await site.load(0, today), await site.load(1, today)];
    expect(groups.map(sealingOf)).toEqual(['open', 'open']);
    const group = groups[writer] ?? expect.fail();
    const { region } = group;
    const proposed = group.propose('draw');
    const predicted = group.optimistic;
    expect(await site.outcome(proposed)).toBe(1);
    await site.pass(1000);
    expect([...groups, await site.load(0, today)].map(({ state }) => state)).toEqual([predicted, predicted, predicted]);
    expect([region, group.region]).toMatchObject([{ locale: expect.any(String) as unknown }, region ?? {}]);
  });

  test('has other random numbers than the next one', async () => {
    const site = new Site();
    const groups = [await site.load(0, today), await site.load(1, today, drawsOf(today), '')];
    for (const group of groups) await site.outcome(group.propose('draw'));
    expect(groups[0]?.state).not.toEqual(groups[1]?.state);
  });

  test('is sealed before a command that its initial state schedules', async () => {
    const site = new Site();
    const due = (drawn: readonly number[]) => (drawn.length === 0 ? { at: 0, command: 'draw' } : null);
    const { state } = await site.load(0, today, drawsOf(today, { due }));
    expect(state).toHaveLength(1);
    expect((await site.load(0, today, drawsOf(today, { due }))).state).toEqual(state);
  });

  test('with roles is sealed by its owner, before an editor writes the first command', async () => {
    const site = new Site();
    const machine = drawsOf(today, { may: 'editor' });
    const owner = await site.load(0, today, machine);
    expect(sealingOf(owner)).toBe('sealed');
    const editor = await site.load(1, today, machine);
    expect([editor.me?.role, await site.outcome(editor.propose('x'))]).toEqual(['editor', 1]);
  });

  test('is sealed for code whose later version has roles, and halts such code of 1.0.0-rc.2', async () => {
    const site = new Site();
    const group = await site.load(0, today);
    await site.outcome(group.propose('draw'));
    const withRoles = (build: Build): Machine =>
      drawsOf(build, { version: 2, previous: drawsOf(build), may: 'editor' });
    expect((await site.load(1, today, withRoles(today))).state).toEqual(group.state);
    expect(haltOf(await site.load(2, relayed, withRoles(relayed)))).toBe('UPGRADE_REQUIRED');
  });

  test('halts a tab of 1.0.0-rc.2, from the log and from a snapshot', async () => {
    const site = new Site();
    const group = await site.load(0, today);
    const early = await site.load(1, relayed);
    await site.outcome(group.propose('draw'));
    await site.pass(1000);
    expect([haltOf(early), early.state]).toEqual(['UPGRADE_REQUIRED', []]);

    const updated = await site.load(1, today);
    expect(updated.state).toEqual(group.state);
    await site.outcome(updated.snapshot());
    const rolledBack = await site.load(1, sealless);
    expect([haltOf(rolledBack), rolledBack.state]).toEqual(['UPGRADE_REQUIRED', []]);
    expect((await site.load(1, today)).state).toEqual(group.state);
  });

  test.each([
    ['page', (site: Site) => site.load(1, released)],
    ['server', (site: Site) => site.load(1, released, statelessMachine as unknown as Machine)],
  ])('is sealed while a %s of the previous release leads it', async (_, load) => {
    const site = new Site();
    const group = await site.load(0, today);
    await site.handOver(group, await load(site));
    expect([await site.outcome(group.propose('draw')), isStrict(group)]).toEqual([1, false]);
    expect((await site.load(2, released)).state).toEqual(group.state);
  });

  test('is sealed by a page of the previous release while this one leads it', async () => {
    const site = new Site();
    const group = await site.load(0, today);
    const old = await site.load(1, released);
    expect(await site.outcome(old.propose('draw'))).toBe(1);
    await site.outcome(group.barrier());
    expect([group.state, group.region]).toEqual([old.state, old.region]);
  });

  test('of a byte machine is never sealed', async () => {
    const site = new Site();
    const machine = defineByteMachine({
      name: 'bytes',
      create: () => ({
        state: null,
        apply: () => new Uint8Array(0),
        snapshot: () => [],
        restore: () => undefined,
      }),
    });
    const group = await site.load(0, today, machine as unknown as Machine);
    await site.outcome(group.propose(Uint8Array.of(1) as unknown as string));
    await site.pass(2000);
    expect([sealingOf(group), group.region]).toEqual(['open', null]);
  });
});

describe('C35 a stored group', () => {
  /** Returns three voters of an unsealed group with one command. The first leads. */
  async function stored(site: Site, more: object = {}): Promise<readonly [Draws, Draws, Draws]> {
    const load = (number: number): Promise<Draws> => site.load(number, relayed, drawsOf(relayed, more));
    const groups = [await load(0), await load(1), await load(2)] as const;
    await site.promote(...groups);
    await site.outcome(groups[0].propose('x'));
    return groups;
  }

  async function lead(site: Site, group: Draws): Promise<void> {
    await site.outcome(group.members.transferLeadership(group.memberId));
    await site.pass(1000);
  }

  test('is sealed without a command, while a voter is away, which continues once it is updated', async () => {
    const site = new Site();
    await stored(site);
    for (const number of [0, 1, 2]) site.leave(number);
    const first = await site.load(0, today);
    await site.load(1, today);
    await site.until(() => sealingOf(first) === 'sealed', 'the seal');
    expect(await site.outcome(first.propose('draw'))).toBe(1);
    const late = await site.load(2, relayed);
    await site.until(() => haltOf(late) === 'UPGRADE_REQUIRED', 'the halt');
    expect(late.state).toEqual([0]);
    const updated = await site.load(2, released);
    await site.outcome(updated.barrier());
    expect(updated.state).toEqual(first.state);
  });

  test('is sealed once the voter returns for whom a leader of the previous release has waited', async () => {
    const site = new Site();
    await stored(site);
    for (const number of [0, 1, 2]) site.leave(number);
    // Only today's member asks, and the third voter is away.
    const leader = await site.load(0, released, unsealed(drawsOf(released)));
    await site.load(1, released, unsealed(drawsOf(released)));
    await site.until(() => leader.status().quorum.reached, 'an election');
    await lead(site, leader);
    const asking = await site.load(1, today);
    expect(await site.outcome(asking.propose('x'))).toBe(0);
    await site.load(2, released, unsealed(drawsOf(released)));
    await site.pass(3000);
    expect(sealingOf(asking)).toBe('sealed');
  });

  test('with roles waits for an owner, and nothing else waits for that', async () => {
    const site = new Site();
    const roles = { may: 'editor' };
    const owner = await site.load(0, relayed, drawsOf(relayed, roles));
    const editor = await site.load(1, relayed, drawsOf(relayed, roles));
    await site.outcome(owner.propose('x'));
    await site.handOver(owner, editor);
    await site.outcome(owner.members.demote(owner.memberId));
    site.leave(0);
    const updated = await site.load(1, today, drawsOf(today, roles));
    expect([await site.outcome(updated.propose('x')), updated.status().cause]).toEqual([0, undefined]);
    await site.load(0, today, drawsOf(today, roles));
    expect(await site.outcome(updated.propose('x'))).toBe(1);
  });

  test.each([
    ['without roles', {}],
    ['with roles', { may: 'editor' }],
  ])('%s is sealed by its next upgrade, at which a tab of 1.0.0-rc.2 with the new rules halts', async (_, more) => {
    const site = new Site();
    await stored(site, more);
    const old = await site.load(2, relayed, second(relayed, more));
    const first = await site.load(0, today, second(today, more));
    await site.load(1, today, second(today, more));
    await lead(site, first);
    await site.outcome(first.upgrade());
    expect(await site.outcome(first.propose('draw'))).toBe(1);
    await site.pass(1000);
    expect([haltOf(old), old.state]).toEqual(['UPGRADE_REQUIRED', [0]]);
    expect((await site.load(2, today, second(today, more))).state).toEqual(first.state);
  });

  test('gets no lockout from an upgrade that comes too early', async () => {
    const site = new Site();
    await stored(site);
    for (const number of [0, 1, 2]) site.leave(number);
    const old = await site.load(1, released, unsealed(drawsOf(released)));
    await site.load(2, released, unsealed(drawsOf(released)));
    await site.until(() => old.status().quorum.reached, 'an election');
    // Code that lacks the running version asks for no seal before its upgrade.
    const first = await site.load(0, today, drawsOf(today, { version: 2 }));
    await lead(site, first);
    const { member } = first.control.replica();
    const outcome = new Promise((resolve) => void member.proposeUpgrade(resolve));
    expect(await site.outcome(outcome)).toMatchObject({ error: { code: 'UPGRADE_TOO_EARLY' } });
    expect([await site.outcome(old.propose('x')), sealingOf(first)]).toEqual([0, 'open']);
  });

  test('accepts commands under a leader that lets no lockout take effect, and rarely asks it again', async () => {
    const site = new Site();
    await site.outcome((await site.load(0, relayed)).propose('x'));
    const old = await site.load(0, relayed, second(relayed));
    const group = await site.load(1, today, second(today));
    const before = old.status().member.lastIndex;
    for (let i = 0; i < 20; i++) {
      expect(await site.outcome(group.propose('x'))).toBe(0);
      await site.pass(1000);
    }
    expect(old.status().member.lastIndex - before).toBeLessThanOrEqual(22);
    await expect(site.outcome(group.upgrade({ timeoutMs: 5000 }))).rejects.toMatchObject({
      code: 'UPGRADE_TOO_EARLY',
      message: expect.stringContaining('an older release of Flotilla') as unknown,
    });
    const upgraded = group.upgrade({ timeoutMs: Infinity });
    await site.load(0, today, second(today));
    await site.outcome(upgraded);
    expect(await site.outcome(group.propose('x'))).toBe(1);
  });
});

describe('C45 strict rules beside the previous release', () => {
  const logOnly = statelessMachine as unknown as Machine;

  test.each([
    ['without roles', {}],
    ['with roles', { may: 'editor' }],
  ])('a new group %s halts its page, from the log and from a snapshot', async (_, more) => {
    const site = new Site();
    const load = (build: Build): Promise<Draws> => site.load(1, build, drawsOf(build, more));
    const group = await site.load(0, today, drawsOf(today, more));
    const early = await load(released);
    await site.outcome(group.propose('draw'));
    await site.pass(1000);
    expect([isStrict(group), haltOf(early), early.state]).toEqual([true, 'UPGRADE_REQUIRED', []]);

    await site.outcome((await load(today)).snapshot());
    const rolledBack = await load(released);
    expect([haltOf(rolledBack), rolledBack.state]).toEqual(['UPGRADE_REQUIRED', []]);
    expect((await load(today)).state).toEqual(group.state);
  });

  test('its server stores a strict group, leads it through an upgrade, and gives a newcomer the snapshot', async () => {
    const site = new Site();
    const group = await site.load(0, today);
    await site.load(1, released, logOnly);
    await site.outcome(group.propose('draw'));
    await site.outcome(group.snapshot());
    const servers = [await site.load(1, released, logOnly), await site.load(2, released, logOnly)] as const;
    expect(servers.map((server) => [haltOf(server), versionOf(server)])).toEqual([
      [undefined, 1],
      [undefined, 1],
    ]);

    const updated = await site.load(0, today, second(today));
    await site.promote(updated, servers[0]);
    await site.handOver(updated, servers[1]);
    await site.outcome(updated.upgrade());
    await site.outcome(updated.propose('draw'));
    site.leave(0);
    const newcomer = await site.load(3, today, second(today));
    await site.outcome(newcomer.barrier());
    expect([isStrict(newcomer), newcomer.state]).toEqual([true, updated.state]);
    expect(servers.map(versionOf)).toEqual([2, 2]);
  });

  test.each([
    ['page', (site: Site) => site.load(1, released, second(released))],
    ['server', (site: Site) => site.load(1, released, logOnly)],
  ])('under its %s as the leader, a group upgrades without them', async (_, load) => {
    const site = new Site();
    await site.outcome((await site.load(0, released)).propose('draw'));
    const group = await site.load(0, today, second(today));
    const leader = await load(site);
    await site.handOver(group, leader);
    await site.outcome(group.upgrade());
    await site.outcome(group.propose('draw'));
    const old = await site.load(2, released, second(released));
    expect([isStrict(group), haltOf(leader), old.state]).toEqual([false, undefined, group.state]);
  });

  test('a machine that its package has defined asks for no strict rules, and halts where a group has them', async () => {
    const site = new Site();
    const lenient = await site.load(0, today, drawsOf(released));
    expect([await site.outcome(lenient.propose('draw')), isStrict(lenient)]).toEqual([1, false]);

    const strict = await site.load(1, today, drawsOf(today), '');
    const mixed = await site.load(2, today, drawsOf(released), strict.invite);
    await site.outcome(strict.propose('draw'));
    await site.pass(1000);
    expect([haltOf(mixed), mixed.state]).toEqual(['UPGRADE_REQUIRED', []]);
  });

  test('its group keeps its pages until the next version, which halts even one with the new rules', async () => {
    const site = new Site();
    await site.outcome((await site.load(0, released)).propose('draw'));
    const group = await site.load(0, today, second(today));
    const old = await site.load(1, released, second(released));
    await site.outcome(group.propose('draw'));
    await site.outcome(old.barrier());
    const { state } = old;
    expect([isStrict(group), state]).toEqual([false, group.state]);

    await site.outcome(group.upgrade());
    await site.outcome(group.propose('draw'));
    await site.pass(1000);
    expect([isStrict(group), haltOf(old), old.state]).toEqual([true, 'UPGRADE_REQUIRED', state]);
    expect((await site.load(1, today, second(today))).state).toEqual(group.state);
  });
});
