/**
 * Compiles a command for tests that start it often: Node then starts it in a quarter of the time that tsx takes. Test
 * files share a process, and with it the compiled command. This file is also the global setup of the tests, which
 * deletes it.
 */
import { rmSync } from 'node:fs';
import { basename } from 'node:path';
import { build } from 'vite';

/** Inside the repository, so that a command finds the installed packages. */
const directoryOf = (testRun: number): string => `dist/commands/${testRun}`;

/** A directory for scripts that belongs to this process, and is deleted when the tests have ended. */
export const scriptDirectory = (name: string): string => `${directoryOf(process.ppid)}/${process.pid}-${name}`;

const compiled = new Map<string, Promise<string>>();

/**
 * @param entry relative to the repository
 * @returns the path of the compiled script, which is there until the tests have ended
 */
export function compileCommand(entry: string): Promise<string> {
  const script = compiled.get(entry) ?? compile(entry, scriptDirectory(String(compiled.size)));
  compiled.set(entry, script);
  return script;
}

async function compile(entry: string, outDir: string): Promise<string> {
  await build({ configFile: false, logLevel: 'warn', build: { ssr: entry, outDir, minify: false } });
  return `${outDir}/${basename(entry, '.ts')}.js`;
}

/** Called by Vitest when all tests have ended. */
export function teardown(): void {
  rmSync(directoryOf(process.pid), { recursive: true, force: true });
}
