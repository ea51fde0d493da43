import { expect, test } from 'vitest';
import { formatReportPage } from '../../../toolkit/playwright/report-page.ts';

test('links a cited entry to its row, also an early one, and never to a missing row', () => {
  const event = { at: 0, kind: 'command', member: 'a', text: '' } as const;
  const events = Array.from({ length: 5010 }, (_, index) => ({ ...event, index }));
  const record = { traced: [], events, names: new Map(), omissions: [] };
  const errors = ['"<b>" at index 3, and again at index 9000'];
  const page = formatReportPage({ title: '', errors, members: '', record, files: [] });
  expect(page).toContain('&#60;b&#62;&#34; <a href="#entry-3">at index 3</a>, and again at index 9000</pre>');
  expect(page.match(/id="entry-\d"/g)).toEqual(['id="entry-3"']);
  expect(page).toContain('9 early rows');
});
