/** `flotilla deploy`: publishes a Vite project on Cloudflare, with released rules. */
import type { Command } from 'commander';
import { finish } from '../../src/cli/command-line.ts';

const notes = `
It first checks that this checkout has every release of the live site,
whose address it records in flotilla-sites.json.
With --dry-run, it releases and publishes nothing, and needs no account.
\`flotilla deploy -- --help\` lists Wrangler's options.

Exit status: 0 if it succeeded, 1 if it needs you to act first, 2 if it failed, or that of the step that failed.`;

export function addDeploy(program: Command): void {
  program
    .command('deploy')
    .summary('releases the rules of a Vite project, and publishes it on Cloudflare')
    .description(
      'Checks the types, runs `flotilla release`, builds the site, and publishes it with `wrangler deploy`. It stops ' +
        'at the first step that fails. Commit releases/ afterwards.',
    )
    .argument('[arguments...]', 'the arguments and options of `wrangler deploy`')
    .allowUnknownOption()
    .addHelpText('after', notes)
    .action((args: readonly string[]) => finish(async () => (await import('./deploy/deploy.ts')).deploy(args)));
}
