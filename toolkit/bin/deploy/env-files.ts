/** Reads `.env` files with the packages that Wrangler uses. The package bundles this file by itself. */
import { readFileSync, statSync } from 'node:fs';
import { parse } from 'dotenv';
import { expand } from 'dotenv-expand';
import type { Variables } from '../../../src/vite/releases/build-kind.ts';

/** Returns the variables with those of the files. A variable that is set wins, and then the last file. */
export function withEnvFiles(variables: Variables, paths: readonly string[]): Variables {
  // A Python environment is often a folder named .env.
  const files = paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isDirectory() === false);
  const parsed = Object.fromEntries(files.flatMap((file) => Object.entries(parse(readFileSync(file)))));
  const processEnv = { ...variables } as Record<string, string>;
  expand({ parsed, processEnv });
  return processEnv;
}
