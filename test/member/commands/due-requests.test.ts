/** When members ask for due entries, in virtual time. */
import { expect, test } from 'vitest';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { type TimerCommand, type Timers, timers } from '../../machine/timers.ts';
import { World } from '../world.ts';

/** Three members, of which `a` leads. */
class Group extends World<Timers, TimerCommand, null> {
  constructor(leader: 'page' | 'server' = 'page') {
    super(timers);
    if (leader === 'server') {
      this.code.set('a', statelessMachine as never);
      this.close('a');
      this.reopen('a');
    }
    this.member('a').campaign();
    expect(this.elect()).toBe('a');
  }

  run(...commands: TimerCommand[]): void {
    const proposals = commands.map((command) => this.propose('b', command));
    this.clock.until(() => proposals.every(({ outcome }) => outcome !== null), 'the outcomes');
  }

  get log(): readonly string[] {
    return this.member('b').state.log;
  }

  get entries(): number {
    return this.member('a').status().lastIndex;
  }
}

test.each(['page', 'server'] as const)('C14 an idle group under a %s fires on time, with one entry', (leader) => {
  const group = new Group(leader);
  group.run({ id: 'x', inMs: 30_333 });
  group.clock.pass(30_000);
  const { entries } = group;
  // One request arrives after the entry for another has been applied.
  group.networkDelay = () => (group.sent.at(-1)?.from === 'c' ? 60 : 5);
  group.clock.pass(250);
  expect(group.log).toEqual([]);
  group.clock.pass(200);
  expect(group.log).toEqual(['x rang']);
  group.clock.pass(3000);
  expect(group.entries).toBe(entries + 1);
  expect(group.member('c').committed(entries + 1)).toMatchObject({ isDue: true, command: { id: 'x' } });
});

test('300 commands with one due time take less than a second at a round trip of 40 ms', () => {
  const group = new Group('server');
  group.networkDelay = () => 20;
  group.run(...Array.from({ length: 300 }, (_, i) => ({ id: String(i), inMs: 2000 })));
  group.clock.pass(2900);
  expect(group.log).toEqual(Array.from({ length: 300 }, (_, i) => `${i} rang`));
});

test('a writer needs its leader from 3 s before a command is due', () => {
  const group = new Group('server');
  group.run({ id: 'x', inMs: 30_000 });
  const { due } = group.member('b');
  group.clock.pass(26_800);
  expect(due.isImminent).toBe(false);
  group.clock.pass(300);
  expect([due.isImminent, due.isOverdue]).toEqual([true, false]);
  group.clock.pass(4000);
  expect(due.isImminent).toBe(false);
});

test("C16 a writer does not need its leader while the time stands still after the server's clock was set back", () => {
  const group = new Group('server');
  group.owner = 'a';
  group.run({ id: 'x', inMs: 2500 });
  group.wallOffsets.set('a', -60_000);
  group.clock.pass(30_000);
  const { due } = group.member('b');
  expect([due.isImminent, due.isOverdue]).toEqual([false, false]);
  group.clock.pass(32_000);
  expect([due.isImminent, group.log]).toEqual([true, []]);
  group.clock.pass(1000);
  expect(group.log).toEqual(['x rang']);
});

test('a lost request is repeated', () => {
  const group = new Group('server');
  group.run({ id: 'x', inMs: 1000 });
  group.clock.pass(500);
  group.loses = ({ kind }) => kind === 'Propose';
  group.clock.pass(700);
  expect(group.member('b').due.isOverdue).toBe(true);
  group.loses = () => false;
  group.clock.pass(500);
  expect(group.log).toEqual(['x rang']);
});

test('C13 a writer that returns to a server applies what is due before its own command', () => {
  const group = new Group('server');
  group.run({ id: 'x', inMs: 5000 }, { id: 'y', inMs: 6000 }, { id: 'later', inMs: 60_000 });
  group.clock.pass(500);
  for (const name of ['b', 'c']) group.close(name);
  group.clock.pass(10_000);
  group.reopen('b');
  group.member('a').campaign();
  group.run({ id: 'own' });
  expect([group.leader, ...group.log]).toEqual(['a', 'x rang', 'y rang', 'own']);
});

test('C11 every member reports a rejected command, and the log stops growing', () => {
  const group = new Group();
  group.run({ id: 'rejected', inMs: 100 });
  group.clock.pass(1000);
  const { entries } = group;
  group.clock.pass(5000);
  expect(group.entries).toBe(entries);
  for (const { member } of group.processes.values()) expect(member.status().dueError?.code).toBe('DUE_FAILED');
  group.run({ id: 'rejected' });
  group.clock.pass(1);
  expect(group.member('b').status()).not.toHaveProperty('dueError');
});
