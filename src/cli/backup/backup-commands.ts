/** `flotilla backup` and `flotilla restore`: copy the groups of a hosting Worker to a folder, and back. */
import { type Command, InvalidArgumentError } from 'commander';
import { writeLines } from '../../../signaling-server/operations/output.ts';
import { finish } from '../command-line.ts';
import type { BackupOptions } from './back-up-site.ts';
import type { RestoreOptions } from './restore-site.ts';
import { tokenVariable, WorkerClient } from './worker-client.ts';

const siteHelp = 'the address of the site, such as https://board.example.workers.dev';
const afterHelp = `
Reads the operator's token from the environment variable ${tokenVariable}.
Exit status: 0 if complete, 1 if a group is missing, outdated or refused, 2 if the command failed.`;

const print = (line: string): void => writeLines(process.stdout, line);

function parseDays(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number of days, at least 1.');
}

export function addBackup(program: Command): void {
  program
    .command('backup')
    .summary('saves the groups of a hosting Worker to a folder')
    .description(
      'Saves the groups, keys and deletions of a hosting Worker. Run it again with the same folder to download only ' +
        'what has changed. The folder contains the secret of every group, so keep it private.',
    )
    .argument('<site>', siteHelp)
    .argument('<folder>', 'a new folder, or an earlier backup of the same site')
    .option(
      '--keep-days <n>',
      'keep earlier generations of each group, from the last n days on which it has changed',
      parseDays,
    )
    .addHelpText('after', afterHelp)
    .action((site: string, folder: string, options: BackupOptions) =>
      finish(async () => {
        const { backUpSite } = await import('./back-up-site.ts');
        return (await backUpSite(new WorkerClient(site, process.env[tokenVariable]), folder, options, print)) ? 0 : 1;
      }),
    );
  program
    .command('restore')
    .summary('restores a hosting Worker from a folder')
    .description(
      'Restores the groups that a hosting Worker has lost. It skips present and deleted groups and never rolls one ' +
        'back, so it is safe to repeat.',
    )
    .argument('<site>', siteHelp)
    .argument('<folder>', 'a folder that flotilla backup has written')
    .option('--moved', 'accept a backup that was made at another address')
    .option('--partial', 'restore the other groups if some files are damaged, foreign or too large')
    .addHelpText('after', afterHelp)
    .action((site: string, folder: string, options: RestoreOptions) =>
      finish(async () => {
        const { restoreSite } = await import('./restore-site.ts');
        return (await restoreSite(new WorkerClient(site, process.env[tokenVariable]), folder, options, print)) ? 0 : 1;
      }),
    );
}
