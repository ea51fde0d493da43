import { expect, test } from 'vitest';
import { PageErrors } from '../../../toolkit/playwright/page-errors.ts';
import { Timeline } from '../../../toolkit/testing/timeline.ts';

test('counts every error of a page that throws in a loop, but bounds the output and the timeline', () => {
  const timeline = new Timeline();
  const printed: string[] = [];
  const errors = new PageErrors({ failsTest: false, timeline, print: (line) => printed.push(line) });
  for (let i = 0; i < 6000; i++) errors.add('a', { name: 'TypeError', message: `row ${i % 30}` });
  expect(printed).toHaveLength(20);
  expect(timeline.dropped).toBe(0);
  expect(errors.takeSummary()).toMatch(/200 × member a: TypeError: row 0\n.*2000 × other errors.*failOnPageErrors/s);
  expect(errors.takeSummary()).toBeNull();
});
