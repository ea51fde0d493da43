/** Tests which test files `npm run quick` selects. */
import { expect, test } from 'vitest';
import { relatedTests } from '../../scripts/quick/related-tests.ts';

const sources = new Map([
  ['src/core/log.ts', ''],
  ['src/browser/locks.ts', "import './page.ts';"],
  ['src/browser/page.ts', "export { locks } from './locks.ts'; import { Log } from '../core/log.ts';"],
  ['src/unused/cycle.ts', "import './cycle.ts';"],
  ['src/index.ts', "await import('./browser/page.ts');"],
  ['test/calls/open.test.ts', "import { open } from '../../src/index.ts';"],
  ['test/core/votes.test.ts', "import './helper.ts';"],
  ['test/core/helper.ts', ''],
  ['test/core/chaos.long.test.ts', "import '../../src/core/log.ts'; import '../../src/browser/locks.ts';"],
  ['test/member/driver.test.ts', "import { Log, type Entry } from '../../src/core/log.ts';"],
  ['test/member/status.test.ts', "import type { Log } from '../../src/core/log.ts';"],
  ['test/documentation.long.test.ts', ''],
]);

test.each([
  ['its importers and its mirrored folder', 'src/core/log.ts', ['core/votes', 'member/driver']],
  ['the nearest tests if none imports it', 'src/browser/locks.ts', ['calls/open']],
  ['the users of a test helper', 'test/core/helper.ts', ['core/votes']],
  ['a long test only if it has changed', 'test/core/chaos.long.test.ts', ['core/chaos.long']],
  ['the test of the documentation for a guide', 'docs/guides/rooms.md', ['documentation.long']],
  ['nothing for a deleted test', 'test/core/deleted.test.ts', []],
  ['nothing if no test reaches it', 'src/unused/cycle.ts', []],
])('a changed file selects %s', (_, changed, names) => {
  expect(relatedTests([changed], sources)).toEqual(names.map((name) => `test/${name}.test.ts`));
});
