/** How `flotilla release` and a production build stop, and how their messages name files. */
import { relative, sep } from 'node:path';

/** A state of the project that its developer must change. The message says what to run next. */
export class Refusal extends Error {
  constructor(...lines: readonly string[]) {
    super(lines.join('\n'));
    // Vite prints the stack, which would bury the advice.
    this.stack = this.message;
  }
}

export const releaseCommand = '`npx flotilla release`';

/** Returns a relative path with forward slashes, which imports, Git and all shells accept. */
export const pathFrom = (folder: string, path: string): string => relative(folder, path).replaceAll(sep, '/') || '.';

export const shown = (path: string): string => pathFrom(process.cwd(), path);

export const reasonOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
