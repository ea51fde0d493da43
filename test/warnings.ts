import { onTestFinished, vi } from 'vitest';

/** Collects the messages of `console.warn` until the test ends. */
export function collectWarnings(): string[] {
  const warnings: string[] = [];
  const spy = vi.spyOn(console, 'warn').mockImplementation((message) => void warnings.push(String(message)));
  onTestFinished(() => spy.mockRestore());
  return warnings;
}
