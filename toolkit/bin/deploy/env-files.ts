/** Parses `.env` files with the packages that Wrangler uses. The package bundles this file by itself. */
import { parse } from 'dotenv';
import { expand } from 'dotenv-expand';
import type { Variables } from '../../../src/vite/releases/build-kind.ts';

/** Returns the variables with those of the files. A variable that is set wins, and then the last file. */
export function withEnvFiles(variables: Variables, texts: readonly string[]): Variables {
  const parsed = Object.fromEntries(texts.flatMap((text) => Object.entries(parse(text))));
  const processEnv = { ...variables } as Record<string, string>;
  expand({ parsed, processEnv });
  return processEnv;
}
