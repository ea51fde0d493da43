/** `flotilla key`: generates the server key of a Worker that uses `flotilla/edge`. */
import type { Command } from 'commander';
import { writeLines } from '../../signaling-server/operations/output.ts';
import { finish } from './command-line.ts';
import { addKeyToFile } from './key-file.ts';
import { generateKey, keyVariable } from '../server/hosting/catalog/key-secret.ts';

async function addTo(file: string): Promise<void> {
  const outcome = await addKeyToFile(file, await generateKey());
  if (outcome.type === 'added') {
    writeLines(process.stdout, `added ${keyVariable} to ${file}: keep that file out of version control`);
  } else if (outcome.problem !== null) {
    // Not a failure: scripts run this command before each start, and another tool may expand or decrypt the value.
    writeLines(process.stderr, `${file} already sets ${keyVariable} and is unchanged, but ${outcome.problem}`);
  }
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
