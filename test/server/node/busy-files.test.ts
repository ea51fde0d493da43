/** Retries of file operations. Only Windows has these errors, so `test/cli/portable.real.test.ts` has the real case. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { retryWhileBusy } from '../../../src/server/node/busy-files.ts';

/** Runs an operation that fails for a time, and returns its result or error. */
async function outcomeOn(platform: NodeJS.Platform, code: string, failingMs: number): Promise<unknown> {
  vi.useFakeTimers().spyOn(process, 'platform', 'get').mockReturnValue(platform);
  onTestFinished(() => void vi.restoreAllMocks().useRealTimers());
  const end = Date.now() + failingMs;
  const operation = (): Promise<string> =>
    Date.now() < end ? Promise.reject(Object.assign(new Error(code), { code })) : Promise.resolve('done');
  const outcome = retryWhileBusy(operation).catch((error: unknown) => error);
  await vi.runAllTimersAsync();
  return outcome;
}

test.each(['EPERM', 'EACCES', 'EBUSY'])('retries %s on Windows until the file is closed', async (code) => {
  expect(await outcomeOn('win32', code, 5000)).toBe('done');
});

test('fails with the code and a remedy if the file stays open', async () => {
  const message = expect.stringContaining('close any program') as string;
  expect(await outcomeOn('win32', 'EPERM', Infinity)).toMatchObject({ code: 'EPERM', message });
});

test.each([
  ['win32', 'ENOENT'],
  ['linux', 'EPERM'],
] as const)('on %s, does not retry %s', async (platform, code) => {
  expect(await outcomeOn(platform, code, 1)).toMatchObject({ code, message: code });
});
