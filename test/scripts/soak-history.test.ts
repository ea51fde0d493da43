/** The checker of `npm run soak -- postgres` accepts a correct history, and finds each kind of violation. */
import { expect, test } from 'vitest';
import { type Chain, emptyChain, extend } from '../../scripts/soak/postgres/chain.ts';
import { History } from '../../scripts/soak/postgres/history.ts';

/** A history with a correct group and table behind it. */
function recording() {
  const history = new History('name');
  let state = emptyChain;
  const apply = (command: string): Chain => {
    state = extend(state, command);
    history.mirror({ command, ...state });
    return state;
  };
  const write = (command: string): Chain => {
    history.invoke('writer', command)(apply(command));
    return state;
  };
  return { history, apply, write };
}

test('accepts a long history with unknown outcomes, and checks it in windows', () => {
  const { history, apply, write } = recording();
  history.invoke('reader', null)(emptyChain);
  history.invoke('writer', 'never')('unknown');
  history.invoke('writer', 'late')('unknown');
  for (let i = 0; i < 500; i++) {
    const state = write(`command ${i}`);
    history.invoke('reader', null)(state);
  }
  apply('late');
  expect(history.check()).toBe(3);
});

test('finds a stale read', () => {
  const { history, write } = recording();
  const stale = write('a');
  write('b');
  expect(() => history.invoke('reader', null)(stale)).toThrow('at least 2 was due');
});

test('finds a lost command', () => {
  const { history, apply } = recording();
  history.invoke('writer', 'other')('unknown');
  history.invoke('writer', 'lost')(extend(emptyChain, 'lost'));
  apply('other');
  expect(() => history.check()).toThrow('lost was acknowledged at position 1, but the table has it at null');
});

test('finds a row that is repeated, skipped or invented', () => {
  const { history, apply, write } = recording();
  const state = write('a');
  history.invoke('writer', 'c')('unknown');
  expect(() => history.mirror({ command: 'a', ...state })).toThrow('twice');
  expect(() => history.mirror({ command: 'c', ...extend(extend(state, 'b'), 'c') })).toThrow('does not continue');
  expect(() => apply('d')).toThrow('nobody has proposed');
});

test('finds an applied command that was reported as not done', () => {
  const { history, apply } = recording();
  history.invoke('writer', 'a')('not-done');
  apply('a');
  expect(() => history.check()).toThrow('reported as not done');
});

test.each([0, 199])('finds a read that shows a command before it is proposed, after %i commands', (count) => {
  const { history, apply, write } = recording();
  let state = emptyChain;
  for (let i = 0; i < count; i++) state = write(`command ${i}`);
  history.invoke('writer', 'b')('unknown');
  history.invoke('reader', null)(extend(extend(state, 'a'), 'b'));
  history.invoke('writer', 'a')('unknown');
  apply('a');
  apply('b');
  expect(() => history.check()).toThrow(count === 0 ? /linearizable/ : /an earlier window/);
});
