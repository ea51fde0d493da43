/**
 * Compiles a CLI for tests that start it often: Node starts the compiled script in a third of the time of its
 * sources. Test files in one process share the compiled script. This file is also Vitest's global setup, whose teardown
 * deletes the scripts.
 */
import { rmSync } from 'node:fs';
import { basename } from 'node:path';
import { build } from 'vite';

/** Returns the output directory of a test run. It is inside the repository, so that scripts resolve its packages. */
const directoryOf = (testRun: number): string => `dist/commands/${testRun}`;

/** Returns a script directory that is private to this process, and is deleted when the test run ends. */
export const scriptDirectory = (name: string): string => `${directoryOf(process.ppid)}/${process.pid}-${name}`;

const compiled = new Map<string, Promise<string>>();

/**
 * Compiles a CLI entry point, once per process.
 * @param entry the source file, relative to the repository root
 * @returns the path of the compiled script, which exists until the test run ends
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

/** Deletes the compiled scripts. Vitest calls this after all tests. */
export function teardown(): void {
  rmSync(directoryOf(process.pid), { recursive: true, force: true });
}
