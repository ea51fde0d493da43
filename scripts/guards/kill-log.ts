/** The mutants that tests have killed, in a file that `npm run guards` shares with its Vitest worker. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';

const path = 'dist/killed-guards.tsv';

export function readKills(): Set<string> {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  return new Set(lines.flatMap((line) => line.split('\t', 1)));
}

export function recordKill(mutant: string, test: string): void {
  mkdirSync('dist', { recursive: true });
  appendFileSync(path, `${mutant}\t${test}\n`);
}

export function clearKills(): void {
  rmSync(path, { force: true });
}
