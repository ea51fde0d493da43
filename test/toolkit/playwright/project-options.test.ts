import { expect, test } from 'vitest';
import { ignoredOptions } from '../../../toolkit/playwright/project-options.ts';

const worker = { launchOptions: {}, connectOptions: undefined, video: 'off' } as const;

test.each([false, true, 'auto'])('reports an unknown option with the value %s only if the project sets it', (value) => {
  const context = { offline: false, laterOption: value };
  expect(ignoredOptions(context, worker, {})).toEqual([]);
  expect(ignoredOptions(context, worker, context)).toEqual(['laterOption']);
});

test('reports the known options that `test.use` changes', () => {
  const context = { offline: true, locateOnlyVisible: true, proxy: { server: 'http://127.0.0.1:1' } };
  expect(ignoredOptions(context, worker, {})).toEqual(['offline', 'locateOnlyVisible', 'proxy']);
});
