/**
 * Tests the checker of invariant L7: a group must not send more messages than necessary, under load or when idle.
 *
 * @module-tag full
 */
import { describe, expect, it } from 'vitest';
import type { Ready } from '../../../../src/core/effects.ts';
import { Raft } from '../../../../src/core/raft.ts';
import type { Message } from '../../../../src/core/types.ts';
import { isReceiptSession } from '../../../../src/machine/log/disguises.ts';
import { checkIdleTraffic, checkTraffic } from '../../../../toolkit/simulation/checkers/traffic-checker.ts';
import { ViolationError } from '../../../../toolkit/simulation/checkers/violation.ts';
import {
  type RegisterCommand,
  registers,
  type Registers,
} from '../../../../toolkit/simulation/clients/register-machine.ts';
import { type Script, Workload } from '../../../../toolkit/simulation/clients/workload.ts';
import { SimGroup } from '../../../../toolkit/simulation/cluster/sim-group.ts';
import type { AnyGroup } from '../../../../toolkit/simulation/faults/fault-context.ts';
import { Operator } from '../../../../toolkit/simulation/faults/operator.ts';
import type { KeyValueOutput } from '../../../../toolkit/linearizability/key-value-model.ts';
import type { Mutant } from '../../../../toolkit/simulation/mutants/mutant.ts';
import { drawPlan, type Plan } from '../../../../toolkit/simulation/plan.ts';

/** Only writes, since reads cause rounds of heartbeats that would hide everything else. */
const writes: Script<Registers, RegisterCommand, KeyValueOutput> = {
  next: (_random, id) => {
    const nothing = (): void => undefined;
    const command = { id, key: 'key', input: { operation: 'put', value: id } } as const;
    return { kind: 'write', command, done: nothing, unknown: nothing };
  },
};

/** Returns a copy of the message, changed where necessary so that it is not deduplicated before sending. */
function again(message: Message): Message {
  return message.kind === 'AppendEntriesResponse' ? { ...message, index: message.index - 1 } : message;
}

/** Creates a fault-free group whose members duplicate every message that matches `isDuplicated`. */
function groupThatRepeats(isDuplicated: (message: Message) => boolean, change: (plan: Plan) => Plan = (plan) => plan) {
  class Repeats extends Raft {
    override ready(): Ready | null {
      const ready = super.ready();
      if (ready === null) return null;
      const messages = ready.messages.flatMap((message) =>
        isDuplicated(message) ? [message, again(message)] : [message],
      );
      return { ...ready, messages };
    }
  }
  const mutant: Mutant = { name: '', breaks: '', bug: '', createRaft: (init) => new Repeats(init) };
  const drawn = drawPlan(5, { members: 3, faults: [], clients: 3 });
  const network = { ...drawn.network, faults: { ...drawn.network.faults, reorders: false } };
  const plan = change({ ...drawn, network, thinkMs: 50 });
  let workload: Workload<Registers, RegisterCommand, KeyValueOutput> | null = null;
  const group = new SimGroup<Registers, RegisterCommand, KeyValueOutput>({
    ...plan,
    mutant,
    machine: registers,
    digest: ({ digest }) => digest,
    describe: ({ id }) => String(id),
    newEffect: (effect) => workload?.effect(effect),
  });
  workload = new Workload(group, plan, writes);
  const anyGroup = group as unknown as AnyGroup;
  const operator = new Operator(anyGroup, { forgetsIncarnation: false, hasAutopilot: false, learners: 0 });
  group.pass(5_000);
  return { workload, healed: { group: anyGroup, operator, plan } };
}

function violationOf(action: () => void): string | null {
  try {
    action();
    return null;
  } catch (error) {
    if (error instanceof ViolationError) return `${error.violation.invariant} ${error.violation.message}`;
    throw error;
  }
}

function underLoad(isDuplicated: (message: Message) => boolean): string | null {
  const { workload, healed } = groupThatRepeats(isDuplicated);
  return violationOf(() => {
    checkTraffic(healed, workload);
  });
}

/** Adds a subscriber as the count begins. The log is short, so it fetches a snapshot in many small chunks. */
function withSubscriber(isDuplicated: (message: Message) => boolean): string | null {
  const { workload, healed } = groupThatRepeats(isDuplicated, (plan) => ({
    ...plan,
    // Each entry that the subscriber lacks allows two messages, which must not outnumber the chunks.
    thinkMs: 200,
    options: { raft: { trailingEntries: 0, snapshotPartBytes: 1 }, snapshots: { entries: 5, bytes: 1_000_000 } },
  }));
  const { group } = healed;
  group.addProcess(group.nameOf(4)).start();
  return violationOf(() => checkTraffic(healed, workload));
}

function atRest(isDuplicated: (message: Message) => boolean): string | null {
  const { workload, healed } = groupThatRepeats(isDuplicated);
  workload.stop();
  healed.group.pass(10_000);
  return violationOf(() => {
    checkIdleTraffic(healed);
  });
}

describe('the traffic checker', () => {
  it('invariant L7 accepts a group that sends only necessary messages', () => {
    expect(underLoad(() => false)).toBeNull();
    expect(atRest(() => false)).toBeNull();
  });

  it.each([
    ['AppendEntries', 'appends'],
    ['AppendEntriesResponse', 'acknowledgements'],
    ['Heartbeat', 'heartbeats'],
    ['HeartbeatResponse', 'heartbeat responses'],
  ] as const)('invariant L7 catches a working group that sends every %s twice', (kind, name) => {
    expect(underLoad((message) => message.kind === kind)).toMatch(new RegExp(`L7 under load: \\d+ ${name}`));
  });

  it.each([
    [true, 'receipts'],
    [false, 'proposals'],
  ])('invariant L7 counts receipts apart from commands, and catches repeated ones (%s)', (isReceipt, name) => {
    const { workload, healed } = groupThatRepeats(() => false);
    const { watcher } = healed.group;
    const sent = watcher.sent.bind(watcher);
    watcher.sent = (message) => {
      const isRepeated = message.kind === 'Propose' && isReceiptSession(message.session) === isReceipt;
      for (let copy = 0; copy < (isRepeated ? 20 : 1); copy++) sent(message);
    };
    expect(violationOf(() => checkTraffic(healed, workload))).toMatch(new RegExp(`L7 under load: \\d+ ${name}`));
  });

  it('invariant L7 accepts a commit notification that is resent after a full link has refused an append', () => {
    // With one client, each entry needs its own notification, so the count has no slack.
    const { workload, healed } = groupThatRepeats(
      () => false,
      (plan) => ({
        ...plan,
        clients: 1,
        options: { tickMs: 50, raft: { electionTicks: 20, heartbeatTicks: 1 } },
        disk: { minDelay: 60, maxDelay: 60 },
      }),
    );
    const { group } = healed;
    // The followers acknowledge each entry before it commits, and after a probe has been refused.
    group.slowDown(group.leader?.name ?? '', 4);
    const send = group.network.send.bind(group.network);
    group.network.send = (from, to, message, lane) => {
      const isProbe = message.kind === 'AppendEntries' && message.entries.length === 0 && !message.needsNoAnswer;
      return !isProbe && send(from, to, message, lane);
    };
    expect(violationOf(() => checkTraffic(healed, workload))).toBeNull();
    expect(group.watcher.refusedAppends).toBeGreaterThan(0);
  });

  it('invariant L7 accepts a subscriber that acknowledges each snapshot chunk once, but not twice', () => {
    expect(withSubscriber(() => false)).toBeNull();
    expect(withSubscriber(({ kind }) => kind === 'Fetch')).toMatch(/L7 under load: \d+ fetch messages/);
  });

  it('invariant L7 catches an idle group that sends every heartbeat twice', () => {
    expect(atRest((message) => message.kind === 'Heartbeat')).toMatch(/L7 while idle: \d+ heartbeats/);
  });
});
