/** Reports what the kit cannot do for a test, without failing it. Used by the fixture and its cluster. */
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestInfo } from 'playwright/test';

/** Annotates the test with a warning, and prints it unless a test of this run has done so. */
export function warn(testInfo: TestInfo, description: string): void {
  if (testInfo.annotations.some((annotation) => annotation.description === description)) return;
  testInfo.annotations.push({ type: 'warning', description });
  if (isFirstInRun(testInfo, description)) printWarning(description);
}

export function printWarning(description: string): void {
  // oxlint-disable-next-line no-console -- reporters show a test's output, but most omit its annotations
  console.warn(`flotilla/playwright: ${description}`);
}

/** Workers are separate processes, so they share marker files in the output directory, which each run empties. */
function isFirstInRun({ project }: TestInfo, description: string): boolean {
  const folder = join(project.outputDir, '.flotilla-warnings');
  try {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, createHash('sha256').update(description).digest('hex')), '', { flag: 'wx' });
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EEXIST';
  }
}
