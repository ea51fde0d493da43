/**
 * Applies random logs to the machine of 1.0.0-rc.3 and to today's, which must agree on every outcome, state and
 * snapshot. `FIRST_SEED` and `SEEDS` choose other logs.
 */
import { expect, test } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { encode } from '../../src/encoding/msgpack.ts';
import { AccessTable } from '../../src/features/access-control/table/access-table.ts';
import { defineByteMachine, defineMachine, Table } from '../../src/index.ts';
import { canonicalInput } from '../../src/machine/data/plain-data.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { decodeEntry } from '../../src/machine/log/entries.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { cases } from '../cases.ts';
import { type DrawnEntry, EntryDrawer } from './random-logs/entries.ts';
import { type Definers, scenariosOf } from './random-logs/machines.ts';
import { importChunks } from './released-package.ts';

type Replica = ReplicatedMachine<unknown, unknown, unknown>;

interface Build extends Definers {
  readonly ReplicatedMachine: typeof ReplicatedMachine;
  readonly AccessTable: typeof AccessTable;
}

const released = await importChunks<Build>(
  'b11e9923',
  'base',
  'common',
  'reducer',
  'checkpointed-store',
  'entry-proofs',
);
const current: Build = { defineMachine, defineByteMachine, statelessMachine, Table, ReplicatedMachine, AccessTable };

const firstSeed = Number(process.env.FIRST_SEED ?? 1);
const seeds = Number(process.env.SEEDS ?? cases(60));
const logLength = 120;

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Tables of two builds are equal only in their encoding. */
const plain = (value: unknown): string => hex(encode(canonicalInput(value)));

function outcomeOf(replica: Replica, { entry, proof }: DrawnEntry): string {
  const effect = replica.apply(entry, proof);
  if (effect === null) return 'no effect';
  // The log continues after a halt, which changes both machines alike.
  if (effect.kind === 'cannot-apply') return `halt ${effect.error.code}: ${effect.error.message}`;
  const { verdict, command, ...position } = effect;
  const { result, cause: _cause, ...rest } = verdict as { result?: unknown; cause?: unknown };
  const applied = command && { ...command, entry: command.entry.index, value: hex(command.value) };
  return `${verdict.kind} ${JSON.stringify([position, rest, plain(result), applied])}`;
}

function stateOf(replica: Replica): string {
  const sections = replica.hasState ? replica.snapshot() : replica.shared();
  const digest = replica.digest();
  return JSON.stringify([[...sections].map(hex), replica.sealing.unused, digest?.form, digest?.work.advance(Infinity)]);
}

/** Before an upgrade, this is a cached migration of the state, and so depends on when it was read before. */
const viewOf = ({ state, stateError }: Replica): string => `${plain(state)} ${stateError?.message}`;

/** A step of a run: entries that are applied in one batch, after which the machine may start from its snapshot. */
interface Step {
  readonly entries: readonly DrawnEntry[];
  readonly restarts: boolean;
}

function restart(replica: Replica): string {
  try {
    replica.restore([...(replica.hasState ? replica.snapshot() : replica.shared())]);
    return 'restored';
  } catch (error) {
    return String(error);
  }
}

const kinds = new Set<string>();

function compareLogsOf(name: string): void {
  const replicaOf = (build: Build): Replica =>
    new build.ReplicatedMachine(scenariosOf(build)[name]?.machine ?? expect.fail(), undefined, new build.AccessTable());
  const { versions } = scenariosOf(current)[name] ?? expect.fail();

  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const random = seededRandom(seed, name.length);
    const drawer = new EntryDrawer(random, versions);
    const [old, single, batched] = [replicaOf(released), replicaOf(current), replicaOf(current)];
    // Reading the state between two entries could hide a fault of the batch, so the third machine applies whole steps.
    const steps: (Step & { readonly outcomes: string[]; readonly state: string })[] = [];
    for (let length = 0; length < logLength;) {
      const entries: DrawnEntry[] = [];
      const outcomes: string[] = [];
      for (let left = 1 + random.below(40); left > 0; left--, length++) {
        const table = random.below(80) === 0 ? old.policy.snapshot() : null;
        const drawn = table === null ? drawer.next(old) : drawer.recovery(table, old.version ?? 1);
        const outcome = outcomeOf(old, drawn);
        const place = `seed ${seed}, entry ${drawn.entry.index}`;
        expect(outcomeOf(single, drawn), place).toBe(outcome);
        expect(stateOf(single) + viewOf(single), place).toBe(stateOf(old) + viewOf(old));
        entries.push(drawn);
        outcomes.push(outcome);
        kinds.add(`${decodeEntry(drawn.entry)?.content.kind} ${outcome.split(' ')[0]}`);
      }
      const step = { entries, outcomes, state: stateOf(old), restarts: random.below(4) === 0 };
      steps.push(step);
      if (step.restarts) expect(restart(single)).toBe(restart(old));
    }

    for (const { entries, outcomes, state, restarts } of steps) {
      const actual: string[] = [];
      batched.inBatch(() => actual.push(...entries.map((drawn) => outcomeOf(batched, drawn))));
      expect([actual, stateOf(batched)], `seed ${seed}, in a batch`).toEqual([outcomes, state]);
      if (restarts) restart(batched);
    }
  }
}

test.each(Object.keys(scenariosOf(current)))('the logs of %s mean what they do to 1.0.0-rc.3', compareLogsOf);

test('the two releases have stopped wrapping the getters that they pin', () => {
  const getter = (): unknown => Reflect.getOwnPropertyDescriptor(Intl.DateTimeFormat.prototype, 'format')?.get;
  const before = getter();
  const [name = ''] = Object.keys(scenariosOf(current));
  compareLogsOf(name);
  expect(getter()).toBe(before);
});

test('the logs have had each kind of entry, with and without effect', () => {
  const proposed = ['command', 'access-control', 'upgrade', 'seal', 'lockout', 'minimum', 'due-switch'];
  const expected = proposed.flatMap((kind) => [`${kind} applied`, `${kind} rejected`, `${kind} no`]);
  expect([...kinds]).toEqual(
    expect.arrayContaining([...expected, 'due applied', 'halt no', 'halt halt', 'time no', 'undefined no']),
  );
});
