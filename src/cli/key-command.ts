/** `flotilla key`: generates the server key of a Worker that uses `flotilla/edge`. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { writeLines } from '../../signaling-server/operations/output.ts';
import { finish } from './command-line.ts';
import { generateKey, keyVariable } from '../server/hosting/key-secret.ts';

/** Adds a key to a file of variables. An existing key stays, because the addresses of pages contain it. */
async function addTo(file: string): Promise<void> {
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  if (new RegExp(`^\\s*(export\\s+)?${keyVariable}\\s*=`, 'm').test(text)) return;
  const separator = text === '' || text.endsWith('\n') ? '' : '\n';
  appendFileSync(file, `${separator}${keyVariable}=${await generateKey()}\n`, { mode: 0o600 });
  writeLines(process.stdout, `added ${keyVariable} to ${file}: keep that file out of version control`);
}

export function addKey(program: Command): void {
  program
    .command('key')
    .summary('generates the server key for flotilla/edge')
    .description(`Prints a new server key. Store it as the secret ${keyVariable} of a Worker that uses flotilla/edge.`)
    .option('--file <path>', 'add the key to a file of variables, such as .dev.vars, unless that file has one')
    .action(({ file }: { readonly file?: string }) =>
      finish(async () => {
        if (file === undefined) writeLines(process.stdout, await generateKey());
        else await addTo(file);
        return 0;
      }),
    );
}
