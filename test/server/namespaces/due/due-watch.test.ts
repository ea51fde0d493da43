/** The wake times that `DueWatch` stores. The group is scripted, so that an entry can commit between any two steps. */
import { describe, expect, test, vi } from 'vitest';
import { RaftError } from '../../../../src/errors.ts';
import type { AnyGroup, AnyMachine } from '../../../../src/host/feature.ts';
import type { ServerDeps } from '../../../../src/server/hosting/groups/server-deps.ts';
import { DueWatch } from '../../../../src/server/namespaces/due/due-watch.ts';
import type { WakeTime } from '../../../../src/server/namespaces/due/wake-time.ts';
import { nextTurn } from '../../../../toolkit/testing/virtual/cryptography.ts';
import { timerMachine } from '../timer-machine.ts';

const machine = timerMachine() as unknown as AnyMachine;
const dueAt = 60_000;
const wakeAt = 57_000;
const hourMs = 3_600_000;

/** An open namespace whose command is due at `dueAt`. All of its clocks show `now`. */
class OpenNamespace {
  now = 0;
  stored: WakeTime | null;
  problem: string | null = null;
  machine: AnyMachine | null = machine;
  stopReplica: (error: RaftError) => void = () => undefined;
  readonly due = { at: dueAt as number | null, recordTime: vi.fn() };
  readonly raft = { lastIndex: 1 };
  readonly applier = { refusal: null as Error | null, lastDueCommand: 0 };
  readonly member = {
    due: this.due,
    appliedIndex: 1,
    lastCommandAt: 0,
    components: { due: this.due, raft: this.raft, applier: this.applier, timeEstimate: { pauseMs: 0 } },
  };
  readonly entry: { restore?: string } = {};
  readonly index = {
    hasBackendGroup: true,
    isBackendName: true,
    size: 1,
    all: () => Promise.resolve([['id', this.entry]]),
  };
  readonly groups = { groups: ['id'], isAnyLocked: false, isInUse: (): boolean => false, unloadUnvisited: vi.fn() };
  readonly woken = vi.fn();
  readonly write = vi.fn((time: WakeTime | null) => Promise.resolve(void (this.stored = time)));
  readonly open = vi.fn((_name: string, _machine: AnyMachine, _signal: AbortSignal) =>
    Promise.resolve({
      control: { replica: () => this },
      time: () => this.now,
      status: () => ({ cause: null }),
      on: (_event: string, listener: OpenNamespace['stopReplica']) => (this.stopReplica = listener),
    } as unknown as AnyGroup),
  );
  readonly watch: DueWatch;

  constructor(stored: WakeTime | null = null) {
    this.stored = stored;
    const { index, groups, open, write, woken } = this;
    const clock = { now: () => this.now, wallTime: () => this.now };
    const settings = { logProblem: (_subject: string, problem: string | null) => (this.problem = problem) };
    const deps = { clock, index, groups, settings, host: { replicaOf: () => this } } as unknown as ServerDeps;
    const record = { read: () => Promise.resolve(stored), write };
    this.watch = new DueWatch({
      name: 'timer',
      deps,
      machines: { machineOf: () => this.machine, open },
      record,
      stored,
      woken,
    });
  }

  async start(): Promise<this> {
    this.watch.watch();
    await this.watch.opened;
    return this;
  }

  tickAt(now: number): Promise<unknown> {
    this.now = now;
    this.watch.tick();
    return nextTurn();
  }

  unload(): Promise<unknown> {
    this.watch.rest();
    this.groups.groups = [];
    return this.tickAt(this.now);
  }
}

test.each([
  [dueAt, { at: wakeAt }],
  [null, null],
])('H16 the wake time for %s is stored only when the group is unloaded or closed', async (at, stored) => {
  for (const end of ['unload', 'close']) {
    const name = await new OpenNamespace().start();
    name.due.at = at;
    name.watch.rest();
    await name.tickAt(1000);
    expect(name.open.mock.lastCall?.[2].aborted).toBe(true);
    expect(name.write.mock.calls).toEqual([[{ at: 'unknown' }]]);
    await (end === 'unload' ? name.unload() : name.watch.close(Promise.resolve()));
    expect(name.stored).toEqual(stored);
  }
});

test.each([dueAt, null])('H16 a commit while the namespace closes wakes it at once, instead of for %s', async (at) => {
  const name = await new OpenNamespace().start();
  name.due.at = at;
  name.watch.rest();
  await name.watch.close(nextTurn().then(() => name.raft.lastIndex++));
  expect(name.stored).toEqual({ at: name.now });
});

test('H16 a commit while the group unloads opens the replica again', async () => {
  const name = await new OpenNamespace().start();
  name.watch.rest();
  name.raft.lastIndex++;
  await name.unload();
  expect(name.stored).toEqual({ at: 'unknown' });
  expect(name.open).toHaveBeenCalledTimes(2);
});

test('H16 a namespace that closes while its replica opens is woken at once, and opens no other', async () => {
  const name = new OpenNamespace();
  name.watch.watch();
  expect(name.watch.isBusy).toBe(true);
  await name.watch.close(nextTurn());
  await name.start();
  expect(name.stored).toEqual({ at: name.now });
  expect(name.open).not.toHaveBeenCalled();
});

test('H16 a failed write of the wake time is repeated', async () => {
  const name = new OpenNamespace();
  name.write.mockRejectedValueOnce(new Error('the disk is full'));
  await name.start();
  await name.tickAt(1000);
  expect(name.stored).toEqual({ at: 'unknown' });
  name.write.mockRejectedValueOnce(new Error('the disk is full'));
  await name.unload();
  await name.tickAt(2000);
  expect(name.stored).toEqual({ at: wakeAt });
});

test('H16 a namespace whose previous owner has crashed is woken at once', async () => {
  const name = new OpenNamespace({ at: 'unknown' });
  await name.tickAt(0);
  expect(name.woken).toHaveBeenCalledOnce();
});

test.each([true, false])('H15 an open namespace is woken at its time (unloaded: %s)', async (isUnloaded) => {
  const name = await new OpenNamespace().start();
  name.watch.rest();
  if (isUnloaded) await name.unload();
  await name.tickAt(wakeAt - 1);
  expect(name.woken).not.toHaveBeenCalled();
  await name.tickAt(wakeAt);
  expect(name.woken).toHaveBeenCalledOnce();
});

test('H15 a namespace stays open while its replica catches up, and for an imminent command', async () => {
  const name = await new OpenNamespace().start();
  name.raft.lastIndex++;
  name.watch.rest();
  expect(name.watch.isBusy).toBe(true);
  name.member.appliedIndex++;
  await name.start();
  expect(name.watch.isBusy).toBe(false);
  name.now = wakeAt;
  expect(name.watch.isBusy).toBe(true);
  expect(name.open).toHaveBeenCalledOnce();
});

test('H15 a replica that applies no due command for 15 s is reported, and tried again later', async () => {
  const name = await new OpenNamespace().start();
  await name.tickAt(dueAt);
  name.applier.lastDueCommand++;
  await name.tickAt(dueAt + 15_000);
  expect(name.watch.isBusy).toBe(true);
  await name.tickAt(dueAt + 30_000);
  expect(name.problem).toContain('no progress');
  await name.unload();
  expect(name.stored).toEqual({ at: name.now + 1000, stalledAt: name.now });
});

test('H15 a halted replica does not store the time of its outdated state', async () => {
  const name = await new OpenNamespace().start();
  name.applier.refusal = new Error('deploy version 2');
  await name.unload();
  expect(name.problem).toContain('deploy version 2');
  expect(name.stored).toEqual({ at: 1000, stalledAt: 0 });
});

test('H15 a process without the machine keeps the wake time, and backs off until it has one', async () => {
  const name = new OpenNamespace({ at: 0 });
  name.machine = null;
  const times: unknown[] = [];
  for (const now of [0, 4000, 5 * hourMs]) {
    name.now = now;
    times.push((await name.start()).stored?.at);
  }
  expect(times).toEqual([1000, 8000, 6 * hourMs]);
  name.machine = machine;
  await name.start();
  await name.tickAt(name.now);
  name.due.at = null;
  await name.tickAt(name.now);
  expect([name.stored, name.problem]).toEqual([{ at: 'unknown' }, null]);
});

test('H15 a namespace gets a replica only when it has a machine with `due` and a loaded group', async () => {
  const name = new OpenNamespace();
  name.machine = null;
  await name.start();
  name.machine = machine;
  await name.unload();
  expect(name.open).not.toHaveBeenCalled();
  name.groups.groups = ['id'];
  await name.tickAt(1000);
  expect(name.open).toHaveBeenCalledOnce();
});

test.each([
  [{ size: 1, isBackendName: false }, 1],
  [{ size: 2, isBackendName: false }, 0],
  [{ size: 1, isBackendName: true }, 0],
])("H15 a page's group in a namespace with %j gets %i replicas", async (index, count) => {
  const name = new OpenNamespace();
  Object.assign(name.index, index, { hasBackendGroup: false });
  expect((await name.start()).open).toHaveBeenCalledTimes(count);
});

test.each([true, false])("H15 only a page's group records its time every 12 hours (backend: %s)", async (isBackend) => {
  const name = new OpenNamespace();
  Object.assign(name.index, { hasBackendGroup: isBackend, isBackendName: isBackend });
  name.due.at = 100 * hourMs;
  await name.start();
  for (const hours of [11, 12]) await name.tickAt(hours * hourMs);
  name.due.at = null;
  await name.tickAt(24 * hourMs);
  expect(name.due.recordTime).toHaveBeenCalledTimes(isBackend ? 0 : 1);
});

test('H15 a replica that a recovery has stopped is replaced once the group is unlocked', async () => {
  const name = await new OpenNamespace().start();
  name.groups.isAnyLocked = true;
  name.stopReplica(new RaftError('RECOVERED', 'recovered'));
  name.stopReplica(new RaftError('CLOSED', 'closed'));
  await name.tickAt(0);
  expect([name.watch.isBusy, name.open.mock.calls.length]).toEqual([true, 1]);
  name.groups.isAnyLocked = false;
  await name.tickAt(0);
  expect(name.open).toHaveBeenCalledTimes(2);
  name.stopReplica(new RaftError('STORAGE_FAILED', 'failed'));
  expect(name.stored).toEqual({ at: 1000, stalledAt: 0 });
});

test('H15 a wake time does not recover a restored group that nobody uses', async () => {
  const name = new OpenNamespace({ at: 0 });
  name.entry.restore = 'imported';
  expect((await name.start()).open).not.toHaveBeenCalled();
  expect(name.problem).toContain('awaits a visitor');
  name.groups.isInUse = () => true;
  expect((await name.start()).open).toHaveBeenCalledOnce();
});

const failures = {
  opens: (name: OpenNamespace, error: RaftError) => {
    name.open.mockRejectedValueOnce(error);
    return name.start();
  },
  runs: async (name: OpenNamespace, error: RaftError) => (await name.start()).stopReplica(error),
};

describe.each(['opens', 'runs'] as const)('H16 a failure while the replica %s keeps the deadline', (phase) => {
  test.each(['RECOVERED', 'NO_SUCH_GROUP'] as const)('after %s, even if no group is loaded', async (code) => {
    const name = new OpenNamespace({ at: wakeAt });
    await failures[phase](name, new RaftError(code, 'replaced'));
    expect([name.stored, name.watch.isBusy]).toEqual([{ at: 'unknown' }, true]);
    name.groups.groups = [];
    await name.tickAt(1000);
    await name.unload();
    expect(name.stored).toEqual({ at: wakeAt });
  });

  test.each([
    ['RECOVERED', 0],
    ['STORAGE_FAILED', 1000],
  ] as const)('after %s, even if the namespace closes before the next tick', async (code, at) => {
    const name = new OpenNamespace({ at: wakeAt });
    await failures[phase](name, new RaftError(code, 'failed'));
    await name.watch.close(Promise.resolve());
    expect(name.stored?.at).toBe(at);
  });
});

test('H16 a group that is missing during a restore keeps its wake time, and a deleted group loses it', async () => {
  const name = new OpenNamespace({ at: wakeAt });
  Object.assign(name.index, { hasBackendGroup: false, size: 0 });
  name.groups.isAnyLocked = true;
  expect((await name.start()).stored).toEqual({ at: wakeAt });
  name.groups.isAnyLocked = false;
  await name.tickAt(1000);
  expect(name.stored).toBeNull();
});
