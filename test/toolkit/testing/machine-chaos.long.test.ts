import { afterEach, describe, expect, test, vi } from 'vitest';
import { poker, cards, type Command as PokerCommand } from '../../../examples/planning-poker/poker.ts';
import { standardRules } from '../../../src/core/safety-rules.ts';
import { defineByteMachine, defineMachine, developmentMode, Table } from '../../../src/index.ts';
import { Sessions } from '../../../src/machine/apply/sessions.ts';
import { CommandHistory } from '../../../src/member/commands/command-history.ts';
import { Reads } from '../../../src/member/reads.ts';
import { checkMachineHistory, type CommandSource, openCluster, runChaos } from '../../../toolkit/testing/index.ts';
import { fullTier } from '../../cases.ts';

vi.mock('flotilla', () => import('../../../src/index.ts'));

interface Transfer {
  readonly account: string;
  readonly amount: number;
  readonly id?: number;
}

function transfer(state: Table<string, number>, { account, amount }: Transfer) {
  const balance = (state.get(account) ?? 0) + amount;
  if (balance < 0) throw new Error(`${account} lacks ${-balance}`);
  return { state: state.set(account, balance), result: balance };
}

const bankOptions = { name: 'bank', initial: new Table<string, number>(), apply: transfer };
const bank = defineMachine(bankOptions);

const command = ({ random, id }: CommandSource<unknown>): Transfer => ({
  account: `account ${random.below(3)}`,
  amount: random.below(20) - 11,
  id,
});

const run = { seed: 7, durationMs: 10_000, print: () => undefined };
const chaos = { ...run, machine: bank, command };

afterEach(() => vi.restoreAllMocks());

describe('a correct group', fullTier, () => {
  test.each([1, 2, 3])('is linearizable, with tables, rejections and earlier commands: seed %i', async (seed) => {
    const group = await openCluster({ machine: bank, earlyCommit: false, seed });
    await group.members[0]?.propose({ account: 'account 0', amount: 5 });
    const { history } = await runChaos(group, { ...chaos, seed, durationMs: 30_000 });
    const { verdict, explanation } = checkMachineHistory(history);
    expect(verdict, explanation).toBe('linearizable');
    const outcomes = history.calls.map(({ kind, outcome }) => `${kind} ${outcome.kind}`);
    expect(outcomes).toEqual(expect.arrayContaining(['read done', 'propose done', 'propose rejected']));
  });

  test('is linearizable if all commands are equal, and some have no answer', async () => {
    const group = await openCluster({ machine: bank, members: 4, tabs: 2 });
    const { history } = await runChaos(group, {
      ...chaos,
      faults: ['leader isolated', 'all killed at once', 'slow links'],
      durationMs: 20_000,
      command: () => ({ account: 'one', amount: 1 }),
    });
    const { verdict, explanation, leftOut } = checkMachineHistory(history);
    expect(verdict, explanation).toBe('linearizable');
    expect(leftOut).toEqual([expect.stringContaining('have no answer')]);
  });

  test.each([false, true])('is linearizable with `may`, `time` and `due`; server: %s', async (server) => {
    const group = await openCluster({ machine: poker, server });
    const { history } = await runChaos(group, {
      ...run,
      durationMs: 20_000,
      machine: poker,
      command: ({ state: { host, round }, random, id }): PokerCommand => {
        if (host === null || random.below(10) === 0) return { op: 'take-over', from: host };
        if (!round?.endsAt) return { op: 'start', story: `story ${id}`, seconds: 5 };
        return { op: 'vote', round: round.number, card: cards[random.below(cards.length)] ?? '' };
      },
    });
    const { verdict, explanation, leftOut } = checkMachineHistory(history);
    expect(verdict, explanation).toBe('linearizable');
    expect(leftOut.join()).toMatch(/context\.time.*scheduled commands/);
    expect(history.calls.some(({ outcome }) => 'code' in outcome && outcome.code === 'NOT_ALLOWED')).toBe(true);
  });

  test('is linearizable if the reducer uses its whole context', async () => {
    const machine = defineMachine({
      name: 'dice',
      initial: {},
      apply: (_, id: number, context) => ({ state: { ...context, id }, result: context.random.below(1000) }),
    });
    const { history } = await runChaos(await openCluster({ machine }), { ...run, machine, command: ({ id }) => id });
    const { verdict, explanation, leftOut } = checkMachineHistory(history);
    expect(verdict, explanation).toBe('linearizable');
    expect(leftOut.join()).toContain('context.random');
  });

  test('is linearizable while the application proposes other commands', async () => {
    const group = await openCluster({ machine: bank });
    const { history } = await runChaos(group, {
      ...chaos,
      command: (source) => {
        const member = group.members.find(({ name }) => name === source.member);
        member?.group.propose({ account: 'account 1', amount: 3 }).catch(() => undefined);
        return command(source);
      },
    });
    const { verdict, explanation, leftOut } = checkMachineHistory(history);
    expect(verdict, explanation).toBe('linearizable');
    expect(leftOut.join()).toContain('commands of the application');
  });

  test('is linearizable apart from the entries that were compacted before they were recorded', async () => {
    const group = await openCluster({ machine: bank });
    // oxlint-disable-next-line typescript/unbound-method -- called with its receiver
    const { add } = CommandHistory.prototype;
    vi.spyOn(CommandHistory.prototype, 'add').mockImplementation(function (this: CommandHistory, applied) {
      add.call(this, applied);
      if (applied.entry.index % 20 === 0) this.restart(applied.entry.index);
    });
    const { history } = await runChaos(group, { ...chaos, durationMs: 30_000 });
    const { verdict, explanation, leftOut } = checkMachineHistory(history);
    expect(verdict, explanation).toBe('linearizable');
    expect(leftOut.join()).toContain('compacted too early');
  });

  test('is linearizable if its members run the machine in development mode', async () => {
    vi.stubEnv('NODE_ENV', 'development');
    const machine = developmentMode(bank);
    vi.unstubAllEnvs();
    expect(machine.name).not.toBe(bank.name);
    const { history } = await runChaos(await openCluster({ machine }), chaos);
    expect(checkMachineHistory(history).verdict).toBe('linearizable');
  });

  test('repeats its run for the same seed', async () => {
    const callsOf = async () => (await runChaos(await openCluster({ machine: bank }), chaos)).history.calls;
    expect(JSON.stringify(await callsOf())).toBe(JSON.stringify(await callsOf()));
  });
});

describe('a planted fault', fullTier, () => {
  async function verdictFor(group: Awaited<ReturnType<typeof openBank>>, options = {}) {
    return checkMachineHistory((await runChaos(group, { ...chaos, ...options })).history);
  }
  const openBank = (machine = bank) => openCluster({ machine });

  test('is found if members answer reads without asking the leader', async () => {
    const group = await openBank();
    vi.spyOn(Reads.prototype, 'add').mockImplementation((settle) => {
      queueMicrotask(() => settle({ kind: 'ready', index: 0 }));
      return () => undefined;
    });
    const { verdict, explanation } = await verdictFor(group, { faults: ['leader isolated'] });
    expect(verdict).toBe('violated');
    expect(explanation).toMatch(/^not linearizable \(seed 7\): the read on member . is stale/);
  });

  test.each([1, 2, 3])('is found by default if a leader reads without a quorum: seed %i', async (seed) => {
    vi.spyOn(standardRules, 'isConfirmed').mockReturnValue(true);
    const { explanation } = await verdictFor(await openCluster({ machine: bank, seed }), { seed, durationMs: 20_000 });
    expect(explanation).toMatch(/the read on member . is stale/);
  });

  // With `earlyCommit`, a follower applies an entry as it arrives, so the next leader does not append it again.
  test.each([1, 2, 3])('is found by the default faults if a resent command applies again: seed %i', async (seed) => {
    const group = await openCluster({ machine: bank, earlyCommit: false, seed });
    // oxlint-disable-next-line typescript/unbound-method -- called with its receiver
    const { checkSequence } = Sessions.prototype;
    vi.spyOn(Sessions.prototype, 'checkSequence').mockImplementation(function (this: Sessions, ...given) {
      const check = checkSequence.apply(this, given);
      return check.kind === 'repeated' ? { kind: 'next' } : check;
    });
    const { verdict, explanation } = await verdictFor(group, { seed, durationMs: 20_000 });
    expect(verdict).toBe('violated');
    expect(explanation).toContain(`(seed ${seed}): a command was applied twice`);
  });

  test('is found if all members run the reducer twice for one command, and report the first result', async () => {
    const apply: typeof transfer = (state, given) => {
      const once = transfer(state, given);
      return given.id !== undefined && given.id > 20 && given.amount === 5
        ? { ...once, state: transfer(once.state, given).state }
        : once;
    };
    expect((await verdictFor(await openBank(defineMachine({ ...bankOptions, apply })))).verdict).toBe('violated');
  });

  test('fails the test if a member proposes a command twice', async () => {
    const group = await openBank();
    for (const member of group.members) {
      const propose = member.propose.bind(member);
      member.propose = (given, options) => {
        if (given.id === 3) propose(given, options).catch(() => undefined);
        return propose(given, options);
      };
    }
    const { verdict, explanation } = await verdictFor(group, { faults: ['signaling gone'] });
    expect(verdict).toBe('inconclusive');
    expect(explanation).toMatch(/no call accounts for .*"id":3.*applied twice/);
  });

  test.each([
    ['acknowledges a command that it drops', () => Promise.resolve(0), /no entry for it/],
    ['returns a wrong result', async (real: () => Promise<number>) => (await real()) + 1, /wrong answer/],
    ['hides a rejection', (real: () => Promise<number>) => real().catch(() => 0), /reducer gives REJECTED/],
  ])('is found if a member %s', async (_, fault, expected) => {
    const group = await openBank();
    for (const member of group.members.slice(-1)) {
      const propose = member.propose.bind(member);
      member.propose = (given) => fault(() => propose(given));
    }
    const { verdict, explanation } = await verdictFor(group, { faults: ['signaling gone'] });
    expect(verdict).toBe('violated');
    expect(explanation).toMatch(expected);
  });

  test('is found if the members ignore `may`', async () => {
    const group = await openCluster({ machine: defineMachine({ ...bankOptions, may: 'editor' }) });
    const { verdict, explanation } = await verdictFor(group, {
      machine: defineMachine({ ...bankOptions, may: 'owner' }),
    });
    expect(verdict).toBe('violated');
    expect(explanation).toContain('the reducer gives NOT_ALLOWED');
  });
});

describe('an invariant', () => {
  const machine = defineMachine({ name: 'count', initial: 0, apply: (state) => ({ state: state + 1, result: null }) });
  const check = async (invariant: (state: number) => unknown) =>
    runChaos(await openCluster({ machine }), { ...run, durationMs: 1000, machine, command: () => 'buzz', invariant });

  test('receives every state', async () => {
    const seen = new Set<number>();
    const { history } = await check((state) => void seen.add(state));
    expect([...seen]).toEqual([0, ...history.log.map((_, i) => i + 1)]);
  });

  test("gives the run's error the whole state and the shrunk commands", async () => {
    const error = await check((state) => state !== 2).catch((thrown: unknown) => thrown);
    expect(error).toHaveProperty('evidence.state', 2);
    expect(error).toHaveProperty('evidence.shrunk.commands.length', 2);
  });

  test.each<[string, (state: number) => unknown, RegExp]>([
    ['is false for one state', (state) => state !== 2, /seed 7.*after "buzz" at index.*false.*state: 2/s],
    ['throws', (state) => expect(state).toBeLessThan(2), /expected 2 to be less than 2/],
    ['is asynchronous', () => Promise.resolve(false), /must be synchronous/],
  ])('fails the run if it %s', async (_, invariant, message) => {
    await expect(check(invariant)).rejects.toThrow(message);
  });
});

describe('runChaos with a machine', () => {
  test.each([
    ['Date', () => new Date().getFullYear()],
    ['Math.random', () => Math.random()],
  ])('replays a reducer that uses %s, and gives no verdict with `pinned: false`', async (_, draw) => {
    const check = async (options: { pinned?: false }) => {
      const apply = (state: number) => ({ state, result: draw() });
      const machine = defineMachine({ name: 'impure', initial: 0, apply, ...options });
      const short = { ...run, durationMs: 1000, machine, command: () => null };
      return checkMachineHistory((await runChaos(await openCluster({ machine }), short)).history);
    };
    expect((await check({})).verdict).toBe('linearizable');
    const { verdict, explanation } = await check({ pinned: false });
    expect(verdict).toBe('inconclusive');
    expect(explanation).toContain('not deterministic');
  });

  test('fails if a member has refused a command because two runs differed', async () => {
    let calls = 0;
    const apply = (applied: number) => ({ state: applied + 1, result: applied < 3 ? 0 : ++calls });
    const machine = defineMachine({ name: 'impure', initial: 0, apply });
    const short = { ...run, durationMs: 1000, machine, command: () => null };
    await expect(runChaos(await openCluster({ machine }), short)).rejects.toThrow('differ in result');
  });

  test('refuses other versions, and machines without a reducer', async () => {
    const machine = defineMachine({ ...bankOptions, version: 2, previous: bank });
    const group = await openCluster({ machine: bank });
    await group.members[0]?.propose({ account: 'one', amount: 1 });
    await expect(runChaos(group, { ...chaos, machine })).rejects.toThrow('member a has version 1');
    for (const member of group.members) await member.reload({ machine });
    await expect(runChaos(group, { ...chaos, machine })).rejects.toThrow('the group runs version 1');
    const create = () => ({
      state: 0,
      apply: (body: Uint8Array) => body,
      snapshot: () => [],
      restore: () => undefined,
    });
    const bytes = defineByteMachine({ name: 'bytes', create });
    await expect(runChaos(group, { ...chaos, machine: bytes as never })).rejects.toThrow('result of defineMachine');
  });

  test('fails with the seed if no command is applied, or `command` throws', fullTier, async () => {
    const group = await openCluster({ machine: bank });
    const overdraw = () => ({ account: 'one', amount: -1 });
    await expect(runChaos(group, { ...chaos, command: overdraw })).rejects.toThrow(/seed 7.*proves nothing.*lacks 1/s);
    const fail = () => {
      throw new Error('no command');
    };
    await expect(runChaos(group, { ...chaos, command: fail })).rejects.toThrow('(seed 7): no command');
  });
});
