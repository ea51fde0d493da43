import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Queue } from '../src/queue.ts';

test('a Queue behaves like an array for any sequence of `push`, `shift` and `cut`', async () => {
  const step = fc.oneof(
    fc.record({ push: fc.integer({ min: 1, max: 200 }) }),
    fc.record({ shift: fc.integer({ min: 1, max: 200 }) }),
    fc.record({ cut: fc.nat(300) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const queue = new Queue<number>();
      const model: number[] = [];
      let next = 0;
      for (const { push = 0, shift = 0, cut = Infinity } of steps as Partial<
        Record<'push' | 'shift' | 'cut', number>
      >[]) {
        for (let i = 0; i < push; i++, next++) {
          queue.push(next);
          model.push(next);
        }
        for (let i = 0; i < shift; i++) expect(queue.shift()).toBe(model.shift());
        if (cut !== Infinity) expect(queue.cut(cut)).toEqual(model.splice(cut));
        expect([...queue]).toEqual(model);
        expect([queue.length, queue.at(0), queue.at(model.length)]).toEqual([model.length, model[0], undefined]);
      }
    }),
  );
});
