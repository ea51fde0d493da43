/** `flotilla rollback`: returns one group of a hosting Worker to the state in a backup file. */
import type { Command } from 'commander';
import { writeLines } from '../../../signaling-server/operations/output.ts';
import { finish } from '../command-line.ts';
import type { RollbackOptions } from './roll-back-group.ts';
import { tokenVariable, WorkerClient } from './worker-client.ts';

const afterHelp = `
Reads the operator's token from the environment variable ${tokenVariable}.
Exit status: 0 if the group is rolled back, 1 if that needs --again, 2 if the command failed.`;

export function addRollback(program: Command): void {
  program
    .command('rollback')
    .summary('rolls one group of a hosting Worker back to a backup')
    .description(
      'Returns a group to the state in a backup file, and lists the newer commands that this drops. It first saves ' +
        'the current state beside the file. Roles, removals and invites stay as they are now.',
    )
    .argument('<site>', 'the address of the site, such as https://board.example.workers.dev')
    .argument('<file>', 'a file of the group, such as FOLDER/generations/ID/ID.DATE.flotilla')
    .option('--again', 'roll back although the group already continues from this file')
    .addHelpText('after', afterHelp)
    .action((site: string, file: string, options: RollbackOptions) =>
      finish(async () => {
        const { rollBackGroup } = await import('./roll-back-group.ts');
        const worker = new WorkerClient(site, process.env[tokenVariable]);
        return (await rollBackGroup(worker, file, options, (line) => writeLines(process.stdout, line))) ? 0 : 1;
      }),
    );
}
