/** Each step that shrinks a counterexample. `invariant.test.ts` covers the report. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { asReducer } from '../../../toolkit/testing/machine-chaos/replay.ts';
import { type AnyLogged, shrink } from '../../../toolkit/testing/machine-chaos/shrink.ts';

/** Appends letters. It rejects `r`, and `d` is due after `s`. */
const word = defineMachine({
  name: 'word',
  initial: '',
  apply(state: string, letter: string) {
    if (letter === 'r') throw new Error('rejected');
    return { state: state + letter, result: null };
  },
  due: (state) => (state.endsWith('s') ? { at: 0, command: 'd' } : null),
});

/** Returns the shrunk start and letters, with a plus between them. */
function shrunk(start: string, letters: string, broken: RegExp): string | null {
  const context = { term: 1, time: 0, wallTime: 0, version: 1 };
  const commands = letters
    .split('')
    .map((command, index) => ({ ...context, index, command, isDue: command === 'd' }) as AnyLogged);
  const result = shrink(asReducer(word), { start, commands }, (state) => !broken.test(String(state)));
  return result && `${String(result.start)}+${result.commands.map(({ command }) => command).join('')}`;
}

test.each([
  ['removes commands before, between and after the needed ones', '', 'xxaxrxxbx', /a.*b/, '+ab'],
  ['removes two commands that only go together', '', 'xayb', /^(xayb|ab)$/, '+ab'],
  ['repeats a pass that has removed something', '', 'xyzab', /^(xyzab|xyab|xab|ab)$/, '+ab'],
  ['removes a run whose commands only go together', '', 'abcxyzef', /^(abcxyzef|yzef)$/, '+yzef'],
  ['keeps the command that makes another one due', '', 'xsd', /d/, '+sd'],
  ['starts from the initial state if it can', 'x', 'a', /a/, '+a'],
  ['keeps a start that is needed', 'x', 'ya', /x.*a/, 'x+a'],
  ['gives up if the replay breaks nothing', '', 'ab', /x/, null],
  ['gives up if the start is already broken', 'x', 'ab', /x/, null],
])('shrinking %s', (_, start, letters, broken, expected) => {
  expect(shrunk(start, letters, broken)).toBe(expected);
});
