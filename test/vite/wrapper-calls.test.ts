/** Builds that differ by more than a moved call. `fast-start-order.test.ts` has real ones, which never do. */
import { expect, test } from 'vitest';
import { withTrialCalls } from '../../src/vite/fast-start/wrapper-calls.ts';

const wrapper = 'var init_a = __esm(() => {});';
const modulesOf = (first: string, second: string) => ({
  a: { code: wrapper },
  first: { code: first },
  second: { code: second },
});
const early = modulesOf('init_a();\nfirst();', 'second();');
const late = modulesOf('first();', 'init_a();\nsecond();');
const never = modulesOf('first();', 'second();');

type Modules = typeof early;

const codeOf = (modules: Modules): string =>
  Object.values(modules)
    .map(({ code }) => code)
    .join('\n');

const reorder = (modules: Modules, tried: Modules, code = codeOf(modules)): string =>
  withTrialCalls(code, { name: 'view', fileName: 'view.js', isEntry: false, modules }, tried);

test('a call moves to its place in the trial build, and each other line keeps its number', () => {
  expect(reorder(early, late).split('\n')).toEqual([wrapper, '', 'first();', 'init_a();second();', '']);
});

test.each([
  ['lacks a call', () => reorder(never, late)],
  ['has a further call', () => reorder(early, never)],
  ['does not contain the code of its modules', () => reorder(early, late, 'other();')],
])('a file that %s fails the build with a remedy', (_, build) => {
  expect(build).toThrow(/cannot keep the order of the modules in view: .* or remove the plugin/);
});
