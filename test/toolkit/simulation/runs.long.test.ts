/**
 * Tests complete simulation runs: determinism, detection of violations, and shrinking of failing plans.
 *
 * @module-tag full
 */
import { describe, expect, it } from 'vitest';
import { Raft, type RaftInit } from '../../../src/core/raft.ts';
import {
  checkAgreement,
  checkLeader,
  checkRepaired,
  checkTerms,
  highestTerm,
} from '../../../toolkit/simulation/checkers/liveness.ts';
import type { Violation } from '../../../toolkit/simulation/checkers/violation.ts';
import { ViolationError } from '../../../toolkit/simulation/checkers/violation.ts';
import {
  type RegisterCommand,
  registers,
  type Registers,
} from '../../../toolkit/simulation/clients/register-machine.ts';
import { RegisterScript } from '../../../toolkit/simulation/clients/register-script.ts';
import { Workload } from '../../../toolkit/simulation/clients/workload.ts';
import { SimGroup } from '../../../toolkit/simulation/cluster/sim-group.ts';
import type { AnyGroup } from '../../../toolkit/simulation/faults/fault-context.ts';
import { Operator } from '../../../toolkit/simulation/faults/operator.ts';
import { formatHistory } from '../../../toolkit/linearizability/history.ts';
import { keyValueModel, type KeyValueOutput } from '../../../toolkit/linearizability/key-value-model.ts';
import { parseHistory } from '../../../toolkit/linearizability/recorded-history.ts';
import type { Mutant } from '../../../toolkit/simulation/mutants/mutant.ts';
import { drawPlan, type Plan } from '../../../toolkit/simulation/plan.ts';
import { shrinkPlan } from '../../../toolkit/simulation/report/shrink.ts';
import { runPlan } from '../../../toolkit/simulation/run.ts';
import { eventRecord, formatRecord } from '../../../toolkit/trace/records.ts';

const short = { chaosMs: 8_000, clients: 2 } as const;

describe('a simulation run', () => {
  it('is determined by its seed, with or without an event listener', () => {
    const plan = drawPlan(17, short);
    const first = runPlan(plan);
    const lines: string[] = [];
    const second = runPlan(drawPlan(17, short), {
      listener: (event, at) => lines.push(formatRecord(eventRecord(event, at), lines.length + 1)),
    });
    expect(second).toEqual(first);
    expect(first.violation).toBeNull();
    expect(runPlan(drawPlan(18, short)).hash).not.toBe(first.hash);
    expect(lines.length).toBeGreaterThan(1_000);
    expect(Object.keys(JSON.parse(lines[0] ?? '{}') as object)).toEqual(
      expect.arrayContaining(['seq', 'at', 'node', 'name', 'state', 'role', 'last', 'conf', 'learners']),
    );
  });

  it('has at least minSteps events, a leader change, and a history that round-trips through JSON lines', () => {
    const report = runPlan(drawPlan(3, { ...short, faults: [] }), { minSteps: 5_000 });
    expect(report.violation).toBeNull();
    expect(report.steps).toBeGreaterThanOrEqual(5_000);
    expect(report.leaderChanges).toBeGreaterThanOrEqual(2);
    expect(report.isVacuous).toBe(false);
    expect(report.faults.size).toBe(0);
    expect(parseHistory(formatHistory(report.history), keyValueModel)).toEqual(report.history);
  });
});

describe('the checks of client-visible results', () => {
  type RegisterGroup = SimGroup<Registers, RegisterCommand, KeyValueOutput>;

  /** Creates a fault-free group in which `tell` decides how each applied command is reported to the workload. */
  function groupWith(
    tell: (workload: Workload<Registers, RegisterCommand, KeyValueOutput>, index: number, command: string) => void,
    options: Plan['options'] = {},
  ): { readonly group: RegisterGroup; readonly workload: Workload<Registers, RegisterCommand, KeyValueOutput> } {
    const drawn = drawPlan(5, { members: 3, faults: [], clients: 3 });
    const plan = { ...drawn, options: { ...drawn.options, ...options } };
    let workload: Workload<Registers, RegisterCommand, KeyValueOutput> | null = null;
    const group = new SimGroup<Registers, RegisterCommand, KeyValueOutput>({
      ...plan,
      machine: registers,
      digest: ({ digest }) => digest,
      describe: ({ id }) => String(id),
      newEffect: ({ index, command }) => {
        if (workload !== null) tell(workload, index, command);
      },
    });
    workload = new Workload(group, plan, new RegisterScript(plan.keys));
    return { group, workload };
  }

  function violationOf(action: () => void): Violation | null {
    try {
      action();
      return null;
    } catch (error) {
      if (error instanceof ViolationError) return error.violation;
      throw error;
    }
  }

  const digest = '';

  it('invariant S14 catches an acknowledged command that was never applied', () => {
    const { group } = groupWith(() => undefined);
    expect(violationOf(() => group.pass(20_000))?.invariant).toBe('S14');
  });

  it('invariant S15 catches an effect of a command that was reported as not done', () => {
    const { group, workload } = groupWith(() => undefined, {
      proposals: { maxPending: 0, maxPendingBytes: 0, maxCommandBytes: 0 },
    });
    expect(violationOf(() => group.pass(5_000))).toBeNull();
    const found = Array.from({ length: 20 }, (_, i) =>
      violationOf(() => workload.effect({ index: 100 + i, command: String(i + 1), digest })),
    ).find((violation) => violation !== null);
    expect(found?.invariant).toBe('S15');
  });

  it('invariant S16 catches a read that misses an acknowledged write', () => {
    const { group } = groupWith((workload, index, command) => {
      workload.effect({ index: index + 1_000, command, digest });
    });
    expect(violationOf(() => group.pass(20_000))?.invariant).toBe('S16');
  });

  it('invariant S17 catches a command that takes effect twice', () => {
    const { group } = groupWith((workload, index, command) => {
      for (const at of [index, index + 1]) workload.effect({ index: at, command, digest });
    });
    expect(violationOf(() => group.pass(20_000))?.invariant).toBe('S17');
  });

  it('accept a fault-free group', () => {
    const { group, workload } = groupWith((clients, index, command) => clients.effect({ index, command, digest }));
    expect(violationOf(() => group.pass(10_000))).toBeNull();
    expect(workload.acknowledged).toBeGreaterThan(20);
  });

  it('invariant L1, L2, L5 and L8 catch a group that does not recover', () => {
    const plan = drawPlan(5, { members: 3, faults: [] });
    const { group } = groupWith((clients, index, command) => clients.effect({ index, command, digest }));
    const anyGroup = group as unknown as AnyGroup;
    const operator = new Operator(anyGroup, { forgetsIncarnation: false, hasAutopilot: false, learners: 0 });
    const healed = { group: anyGroup, operator, plan };
    group.pass(5_000);
    expect(violationOf(() => checkLeader(healed))).toBeNull();
    expect(violationOf(() => checkTerms(healed, { at: 0, term: highestTerm(anyGroup), departures: 0 }))).toBeNull();
    expect(
      violationOf(() => checkTerms(healed, { at: 0, term: highestTerm(anyGroup) - 10, departures: 0 }))?.invariant,
    ).toBe('L5');

    let calls = 0;
    const another = groupWith((clients, index, command) => {
      clients.effect({ index, command, digest });
    }).group as unknown as AnyGroup;
    expect(violationOf(() => checkAgreement({ ...healed, group: another }, () => String(calls++)))?.invariant).toBe(
      'L2',
    );

    const cut = groupWith(() => undefined).group as unknown as AnyGroup;
    for (const path of cut.network.paths) path.isCut = true;
    expect(violationOf(() => checkLeader({ ...healed, group: cut }))?.invariant).toBe('L1');

    class Restless extends Operator {
      override get isRepaired(): boolean {
        return false;
      }
    }
    const fourth = groupWith((clients, index, command) => {
      clients.effect({ index, command, digest });
    }).group as unknown as AnyGroup;
    expect(
      violationOf(() =>
        checkRepaired({
          ...healed,
          group: fourth,
          operator: new Restless(fourth, { forgetsIncarnation: false, hasAutopilot: false, learners: 0 }),
        }),
      )?.invariant,
    ).toBe('L8');
  });
});

describe('an injected bug', () => {
  const bug = (parts: Partial<Mutant>): Mutant => ({ name: 'for the test', breaks: '', bug: '', ...parts });

  it('that prevents every election is reported as a violation of L1', () => {
    const mutant = bug({ rules: { mayVoteInTerm: () => false } });
    expect(runPlan(drawPlan(2, { ...short, members: 3 }), { mutant }).violation?.invariant).toBe('L1');
  });

  it('that rejects every command is reported as a violation of L4', () => {
    class Deaf extends Raft {
      override propose(): ReturnType<Raft['propose']> {
        return { accepted: false, reason: 'busy' } as never;
      }
    }
    const mutant = bug({ createRaft: (init: RaftInit) => new Deaf(init) });
    // Reads still succeed, so clients must keep waiting for their writes, or ten reads would count as progress.
    const plan: Plan = { ...drawPlan(2, { ...short, members: 3, faults: [] }), thinkMs: 50, patienceMs: 20_000 };
    const { violation } = runPlan(plan, { mutant });
    expect(violation?.invariant).toBe('L4');
  });

  it('that throws an exception is reported as a violation', () => {
    class Thrower extends Raft {
      override tick(): void {
        throw new TypeError('a hole');
      }
    }
    const mutant = bug({ createRaft: (init: RaftInit) => new Thrower(init) });
    const { violation } = runPlan(drawPlan(2, short), { mutant });
    expect(violation?.invariant).toBe('thrown');
    expect(violation?.message).toContain('a hole');
  });

  it('that causes no violation makes shrinkPlan return null', () => {
    expect(shrinkPlan(drawPlan(1), () => null)).toBeNull();
  });

  it('is shrunk to a plan with only the faults that trigger it', () => {
    const plan = drawPlan(4, { chaosMs: 60_000 });
    const [first, , third] = plan.faults;
    if (first === undefined || third === undefined) throw new Error('the plan has too few faults');
    const needed = [first.at, third.at];
    const shrunk = shrinkPlan(plan, ({ faults }) =>
      needed.every((at) => faults.some((fault) => fault.at === at))
        ? { invariant: 'S1', message: '', at: 55_000, step: 1 }
        : null,
    );
    expect(shrunk?.plan.faults.map(({ at }) => at)).toEqual(needed);
    expect(shrunk?.plan.clients).toBe(1);
    expect(shrunk?.plan.members).toBe(3);
  });
});
