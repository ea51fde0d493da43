import { expect, test } from 'vitest';
import { MemberTrace } from '../../../toolkit/playwright/member-trace.ts';

function add(trace: MemberTrace, document: string, first: number, next: number): void {
  const lines = Array.from({ length: next - first }, (_, i) => `${document}${first + i}`).join('\n');
  trace.add({ document, first, next, total: next, lines, commands: '[]' });
}

test('keeps each event of overlapping parts once, for every document', () => {
  const trace = new MemberTrace();
  add(trace, 'x', 0, 2);
  add(trace, 'x', 1, 3);
  add(trace, 'x', 0, 3);
  add(trace, 'y', 0, 1);
  expect(trace.lines).toEqual(['x0', 'x1', 'x2', 'y0']);
  expect(trace.omissions('a')).toEqual([]);
});

test('counts the events that a page has evicted, and those that exceed its own limit', () => {
  const trace = new MemberTrace();
  for (let first = 7; first < 41_000; first += 1000) add(trace, 'x', first, first + 1000);
  expect(trace.lines).toHaveLength(37_000);
  expect(trace.omissions('a').join()).toMatch(/oldest 4000 trace events of a.*7 trace events of a/);
});
