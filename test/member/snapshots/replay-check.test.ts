import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { defineByteMachine, defineMachine, developmentMode } from '../../../src/index.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { SimStorage } from '../../../toolkit/world/sim-storage.ts';
import { lenient } from '../../released/lenient.ts';

type Machine = MachineDefinition<unknown, unknown, unknown>;

const add = (sum: number, amount: number) => ({ state: sum + amount, result: null });
const subtract = (sum: number, amount: number) => add(sum, -amount);
const base = { name: 'sum', initial: 0, apply: add };
const v1 = defineMachine(base);
const migrating = { ...base, version: 2, initial: 100, migrate: (sum: unknown) => Number(sum) * 10 };
const v2 = defineMachine({ ...migrating, previous: v1 });

let warnings: string[];

beforeEach(() => {
  warnings = [];
  vi.spyOn(console, 'warn').mockImplementation((line: string) => void warnings.push(line));
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** A threshold turns checkpoints off, so that each reload replays the commands. */
const replaying = { snapshots: { threshold: 10_000 } };

async function openPage(machine: Machine, options: object = replaying) {
  const cluster = await openCluster({ machine, members: 1, ...options });
  onTestFinished(() => cluster.close());
  const [page] = cluster.members;
  if (page === undefined) throw new Error('the cluster has no member');
  const write = async (command: unknown) => {
    await page.propose(command);
    await cluster.advance(2000);
  };
  const reload = async (code: Machine) => {
    await page.crash();
    await page.reopen({ machine: code });
    await cluster.advance(2000);
    return page.group.status().member;
  };
  return { cluster, page, write, reload };
}

test.each([
  ['initial', defineMachine({ ...base, initial: 5 })],
  ['reducer', defineMachine({ ...base, apply: subtract })],
])('C19 reports another %s', async (_, edited) => {
  const { write, reload } = await openPage(v1);
  await write(1);
  expect(await reload(v1)).not.toHaveProperty('replayDifference');
  expect((await reload(edited)).replayDifference?.message).toMatch(/new `version`.*`initial` varies/);
  expect(warnings).toHaveLength(1);
});

test('reports another initial right after the first command, but not before it', async () => {
  const { page, reload } = await openPage(v1);
  await reload(defineMachine({ ...base, initial: 5 }));
  await page.propose(1);
  expect(warnings).toEqual([]);
  expect((await reload(v1)).replayDifference?.index).toBe(0);
});

test('stores the digest when a sole voter closes', async () => {
  const { page } = await openPage(v1);
  await page.propose(1);
  await page.close();
  await page.reopen({ machine: defineMachine({ ...base, apply: subtract }) });
  expect(warnings).toHaveLength(1);
});

test('costs a sole voter at most four writes, however many commands it has', async () => {
  const { cluster, write } = await openPage(v1);
  const spies = [vi.spyOn(SimStorage.prototype, 'write'), vi.spyOn(SimStorage.prototype, 'keep')];
  for (let i = 0; i < 20; i++) await write(1);
  await cluster.advance(60_000);
  expect(spies.reduce((sum, { mock }) => sum + mock.calls.length, 0)).toBeLessThanOrEqual(20 + 4);
});

test('K27 checkpoints cost a sole voter one more write in 10 s, and none while it is idle', async () => {
  const { cluster, write } = await openPage(v1, {});
  const spies = [vi.spyOn(SimStorage.prototype, 'write'), vi.spyOn(SimStorage.prototype, 'keep')];
  for (let i = 0; i < 20; i++) await write(1);
  await cluster.advance(60_000);
  expect(spies.reduce((sum, { mock }) => sum + mock.calls.length, 0)).toBeLessThanOrEqual(20 + 4 + 5);
});

test('takes a snapshot after a reload from one that has the last command', async () => {
  const { cluster, page, write, reload } = await openPage(v1, {});
  await write(1);
  await reload(v1);
  expect(await cluster.wait(page.group.snapshot())).toBe(page.group.status().member.applied);
});

test('compares only the commands after a snapshot', async () => {
  const { cluster, page, write, reload } = await openPage(v1);
  await write(1);
  await cluster.wait(page.group.snapshot());
  await reload(defineMachine({ ...base, initial: 5, apply: subtract }));
  await write(1);
  expect(warnings).toEqual([]);
  expect(await reload(v1)).toHaveProperty('replayDifference');
});

test('reports neither a migration nor a rollback of the code', async () => {
  const { cluster, page, write, reload } = await openPage(v1);
  for (const code of [v2, v1, v2]) {
    await write(1);
    await reload(code);
  }
  await cluster.wait(page.group.upgrade());
  await write(1);
  for (const code of [v2, v1, v2]) await reload(code);
  expect(await page.read()).toBe(31);
  expect(warnings).toEqual([]);
});

test('before strict rules, accepts a version without previous that reaches the same state, or migrates a snapshot', async () => {
  const { cluster, page, write, reload } = await openPage(lenient(defineMachine(base)));
  await write(1);
  expect((await reload(defineMachine({ ...base, version: 2 }))).halted).toBeNull();
  await reload(v1);
  await cluster.wait(page.group.snapshot());
  await write(0);
  expect((await reload(defineMachine(migrating))).halted).toBeNull();
  expect(warnings).toEqual([]);
});

test.each(['at once', 'after a pause', 'after the upgrade'])(
  'C19 halts until previous is back if it is omitted %s and the state differs',
  async (when) => {
    const { cluster, page, reload } = await openPage(v1);
    await page.propose(1);
    if (when === 'after the upgrade') {
      await reload(v2);
      await cluster.wait(page.group.upgrade());
    }
    if (when !== 'at once') await cluster.advance(2000);
    for (let load = 0; load < 2; load++) {
      const { halted } = await reload(defineMachine(migrating));
      expect(halted?.code).toBe('UPGRADE_REQUIRED');
      expect(halted?.message).toContain('version 1 in `previous`');
    }
    await reload(v2);
    expect(await page.read()).toBe(10);
    expect(warnings).toEqual([]);
  },
);

test.each([false, true])('warns once in development mode (snapshot: %s)', async (hasSnapshot) => {
  vi.stubEnv('NODE_ENV', 'development');
  const load = (initial: number) => developmentMode(defineMachine({ ...base, name: `replay ${hasSnapshot}`, initial }));
  const { cluster, page, write, reload } = await openPage(load(0));
  await write(1);
  if (hasSnapshot) await cluster.wait(page.group.snapshot());
  await reload(load(0));
  expect(warnings).toEqual([]);
  await reload(load(5));
  expect(warnings).toEqual([expect.stringMatching(/another state.*If nothing was edited, `initial` varies/)]);
});

test('limits the number of digests by time, and survives one that throws', async () => {
  const digest = vi.fn<() => number>(() => {
    throw new Error('not implemented');
  });
  const create = () => ({
    state: 0,
    apply: (bytes: Uint8Array) => bytes,
    snapshot: () => [],
    restore: () => undefined,
    digest,
  });
  const { cluster, page } = await openPage(defineByteMachine({ name: 'bytes', create }));
  for (let i = 0; i < 50; i++) {
    await page.propose(new Uint8Array(1));
    await cluster.advance(200);
  }
  await cluster.advance(60_000);
  expect(digest.mock.calls.length).toBeGreaterThan(0);
  expect(digest.mock.calls.length).toBeLessThanOrEqual(8);
});
