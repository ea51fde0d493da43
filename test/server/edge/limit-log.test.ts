/** What a hosting Worker logs about its storage, and across the openings of its namespace. */
import { expect, test, vi } from 'vitest';
import { hostingConfigOf } from '../../../src/server/edge/hosting/hosting-config.ts';
import { logStorageUse } from '../../../src/server/edge/hosting/limit-log.ts';
import { describeBytes } from '../../../src/server/hosting/groups/limit-warnings.ts';
import { problemLog } from '../../../src/server/namespaces/problem-log.ts';

test("warns once before the storage limit of each of Cloudflare's plans", () => {
  const lines: (string | null)[] = [];
  const logProblem = problemLog(({ problem }) => lines.push(problem), '');
  for (const gigabytes of [0, 0.74, 0.76, 0.9, 2, 7.6, 9, 0.5]) logStorageUse(logProblem, gigabytes * 1e9);
  expect(lines).toEqual([expect.stringMatching(/ 1 GB .* free plan/), expect.stringMatching(/ 10 GB /), null]);
});

test('logs a lasting limit once although the namespace reopens, and other problems each time', () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  const { log } = hostingConfigOf({}).edge;
  for (let opening = 0; opening < 2; opening++) {
    for (const subject of ['maxGroups', 'data']) problemLog(log, '')(subject, 'problem');
  }
  expect(warn.mock.calls.flat()).toEqual(['maxGroups', 'data', 'data'].map((one) => `flotilla: ${one}: problem`));
});

test('describes a size just above a limit as larger than that limit', () => {
  const sizes = [12, 100_000, 100_001, 999_001, 1e6, 1_000_001, 256e6].map(describeBytes);
  expect(sizes).toEqual(['12 bytes', '100 kB', '101 kB', '1 MB', '1 MB', '1.01 MB', '256 MB']);
});
