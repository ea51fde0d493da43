/**
 * Measures how long a page is blocked while it takes or restores a snapshot of a given size: the longest uninterrupted
 * step.
 */
import { Table } from '../src/encoding/immutable-sorted-map.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../src/machine/replicated-machine.ts';
import { splitIntoChunks, SectionReader } from '../src/machine/snapshot/snapshot-stream.ts';
import type { Measure } from './measure.ts';

const partBytes = 60 * 1024;
const text = 'x'.repeat(400);

export const snapshots: Measure = (report, { isSmallest }) => {
  for (const megabytes of isSmallest ? [1] : [1, 10, 50]) {
    const cards = new Table(
      Array.from(
        { length: megabytes * 2400 },
        (_, i) => [`card ${i}`, { title: `card ${i}`, text, tags: [i] }] as const,
      ),
    );
    const machine = defineMachine({ name: 'cards', initial: { cards }, apply: (state) => ({ state, result: null }) });
    const from = new ReplicatedMachine(machine);
    const to = new ReplicatedMachine(machine);
    const taken: number[] = [];
    const restored: number[] = [];
    const step = <Value>(times: number[], act: () => Value): Value => {
      const start = performance.now();
      const value = act();
      times.push(performance.now() - start);
      return value;
    };
    const parts = step(taken, () => splitIntoChunks(from.snapshot(), partBytes));
    const reader = new SectionReader();
    const restorer = to.restorer();
    for (;;) {
      const next = step(taken, (): IteratorResult<Uint8Array, void> => parts.next());
      if (next.done === true) break;
      const { value } = next;
      step(restored, () => {
        reader.add(value);
        for (const section of reader.sections.splice(0)) restorer.add(section);
      });
    }
    step(restored, () => restorer.end());
    report({ name: `snapshot.taken.${megabytes}`, value: Math.max(...taken), unit: 'ms', n: taken.length });
    report({ name: `snapshot.restored.${megabytes}`, value: Math.max(...restored), unit: 'ms', n: restored.length });
  }
};
