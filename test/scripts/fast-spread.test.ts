import { runInThisContext } from 'node:vm';
import { expect, it } from 'vitest';
import { withFastSpread } from '../../scripts/simulate/fast-spread.ts';

it('rewrites only object literals that start with a spread, and keeps their values', () => {
  const code = `(() => {
    const text = '→ 😀 { ...a }';
    const { ...rest } = { a: 1, ...{ b: 2 } };
    return [{ ...{ ...rest, a: 3 }, text }, [...'ab'], {}];
  })()`;
  const fast = withFastSpread(code);
  expect(fast).toBe(code.replace('{ ...{ ...rest', '{ ...void 0, ...{ ...void 0, ...rest'));
  expect(runInThisContext(fast)).toEqual([{ a: 3, b: 2, text: '→ 😀 { ...a }' }, ['a', 'b'], {}]);
});
