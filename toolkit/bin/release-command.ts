/** `flotilla release`: freezes an application's rules, so that no deployment changes what a command means. */
import { type Command, Option } from 'commander';
import { finish } from '../../src/cli/command-line.ts';
import type { CommandOptions } from './release/run-command.ts';

export function addRelease(program: Command): void {
  const writing = ['adopt', 'first', 'draft', 'from', 'dryRun'];
  program
    .command('release')
    .summary('freezes the rules of a Vite project, if they have changed')
    .description(
      'Copies the machine and its imports to a new folder in releases/, if they have changed, and generates the chain ' +
        'of versions. If the shape of the state has changed, it first asks for a migration. Run it before each ' +
        'deployment, and commit releases/.',
    )
    .argument('[file]', 'the module of the machine (default: each one that the plugin `releases` names)')
    .option('--draft', 'write the migration by hand although the types agree, for a change of meaning')
    .option('--from <release>', 'also migrate directly from an earlier release, past a migration that fails')
    .option('--dry-run', 'say what would be released, and keep no file')
    .addOption(
      new Option('--adopt', 'freeze a machine that was deployed without this command').conflicts(writing.slice(1)),
    )
    .addOption(
      new Option('--first', 'freeze the source of a build that was deployed before the first release').conflicts(
        writing.slice(2),
      ),
    )
    .addOption(new Option('--check', 'run the checks of a production build, and change nothing').conflicts(writing))
    .addOption(
      new Option('--check-folder <folder>', 'check only the releases and their packages, without Vite').conflicts([
        ...writing,
        'check',
      ]),
    )
    .option('--export <name>', 'the constant that holds the machine, if the file has several')
    .option('--config <file>', 'the configuration of Vite')
    .addHelpText('after', '\nExit status: 0 if it succeeded, 1 if it needs you to act first, 2 if it failed.')
    .action((file: string | undefined, options: CommandOptions) =>
      finish(async () => (await import('./release/run-command.ts')).runCommand(file, options)),
    );
}
