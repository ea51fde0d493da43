/** Commands through three members in one process: a steady stream, and many at once. */
import { Table } from '../src/encoding/immutable-sorted-map.ts';
import { defineByteMachine } from '../src/machine/define/define-byte-machine.ts';
import type { MachineDefinition } from '../src/machine/machine.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';
import { quantile } from '../scripts/shared/figures.ts';
import type { Measure } from './measure.ts';
import { ThreeMembers } from '../test/member/three-members.ts';
import { step } from './watchdog.ts';

const inFlight = 256;

/** Microseconds of processor time for each of `count` commands, so that other work on the machine does not count. */
async function processorTime(count: number, work: () => Promise<void> | void): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / count;
}

interface Note {
  readonly number: number;
  readonly text: string;
}

const makeNote = (number: number): Note => ({ number, text: 'x'.repeat(110) });
const keepNote = (_: unknown, note: Note): { state: Note; result: number } => ({ state: note, result: note.number });
const notes = defineMachine({ name: 'notes', initial: makeNote(0), apply: keepNote });

const makeBytes = (): Uint8Array => new Uint8Array(128).fill(1);
const firstBytes = (command: Uint8Array): Uint8Array => command.subarray(0, 8);
const bytes = defineByteMachine({
  name: 'bytes',
  create: () => ({ state: null, apply: firstBytes, snapshot: () => [], restore: () => undefined }),
});

export const throughput: Measure = async (report, { rounds = 7, isSmallest }) => {
  /**
   * @param alone the baseline, which does only the unavoidable work of three members: encodes once, and decodes and
   *   applies three times
   */
  const compare = async <Command>(
    name: string,
    machine: MachineDefinition<unknown, Command, unknown>,
    make: (i: number) => Command,
    alone: (command: Command) => void,
  ): Promise<void> => {
    const commands = Array.from({ length: isSmallest ? inFlight : 20_000 }, (_, i) => make(i));
    const members: number[] = [];
    const floors: number[] = [];
    const group = await ThreeMembers.found(machine);
    for (let round = 0; round <= rounds; round++) {
      step(`the commands of round ${round} of ${rounds}`);
      const member = await processorTime(commands.length, () => group.commit(commands, inFlight));
      const floor = await processorTime(commands.length, () => commands.forEach(alone));
      // The first round warms up the JIT compiler.
      if (round === 0) continue;
      members.push(member);
      floors.push(floor);
    }
    group.close();
    report({ name, value: quantile(members, 0.5), floor: quantile(floors, 0.5), unit: 'µs', n: rounds });
  };
  await compare('throughput.object', notes, makeNote, (note) => {
    const text = JSON.stringify(note);
    for (let i = 0; i < 3; i++) keepNote(null, JSON.parse(text) as Note);
  });
  await compare('throughput.bytes', bytes, makeBytes, (command) => {
    const copy = command.slice();
    for (let i = 0; i < 3; i++) firstBytes(copy);
  });
};

/** Notes by number, of which there are a thousand. */
const shelf = (): MachineDefinition<Table<number, Note>, Note, number> =>
  defineMachine({
    name: 'shelf',
    initial: new Table(Array.from({ length: 1000 }, (_, i) => [i, makeNote(i)] as const)),
    apply: (state: Table<number, Note>, note: Note) => ({ state: state.set(note.number % 1000, note), result: 0 }),
  });

/**
 * Measures the cost of state comparison. The baseline is the same run minus the time spent on digests, which is timed
 * directly because it is smaller than the noise between rounds.
 */
export const digests: Measure = async (report, { rounds = 15, isSmallest }) => {
  const machine = shelf();
  const create = machine.create.bind(machine);
  let spent = 0;
  const timed = <Value>(work: () => Value): Value => {
    const before = process.cpuUsage();
    const value = work();
    const { user, system } = process.cpuUsage(before);
    spent += user + system;
    return value;
  };
  machine.create = (version) => {
    const instance = create(version);
    const digest = instance.digest?.bind(instance);
    if (digest === undefined) throw new Error('the machine has no digest');
    return Object.assign(instance, {
      digest: () => {
        const work = timed(digest);
        if (work === null) return null;
        const advance = work.advance.bind(work);
        return Object.assign(work, { advance: (steps: number) => timed(() => advance(steps)) });
      },
    });
  };
  const commands = Array.from({ length: isSmallest ? inFlight : 20_000 }, (_, i) => makeNote(i));
  const group = await ThreeMembers.found(machine);
  const times: number[] = [];
  const floors: number[] = [];
  for (let round = 0; round <= rounds; round++) {
    step(`the commands of round ${round} of ${rounds}`);
    spent = 0;
    const time = await processorTime(commands.length, () => group.commit(commands, inFlight));
    if (round === 0) continue;
    times.push(time);
    floors.push(time - spent / commands.length);
  }
  group.close();
  report({ name: 'digests.1000', value: quantile(times, 0.5), floor: quantile(floors, 0.5), unit: 'µs', n: rounds });
};

/**
 * Measures the cost per command when 100,000 are proposed at once. The baseline is the same number in a steady stream.
 */
export const burst: Measure = async (report, { rounds = 3, isSmallest }) => {
  const commands = Array.from({ length: isSmallest ? 1000 : 100_000 }, makeBytes);
  const atOnce: number[] = [];
  const steady: number[] = [];
  for (let round = 0; round <= rounds; round++) {
    step(`the commands of round ${round} of ${rounds}`);
    for (const [times, together] of [
      [steady, inFlight],
      [atOnce, commands.length],
    ] as const) {
      const group = await ThreeMembers.found(bytes);
      const time = await processorTime(commands.length, () => group.commit(commands, together));
      group.close();
      if (round > 0) times.push(time);
    }
  }
  report({
    name: `burst.${commands.length}`,
    value: quantile(atOnce, 0.5),
    floor: quantile(steady, 0.5),
    unit: 'µs',
    n: rounds,
  });
};
