/** `flotilla create`: starts a project from an application of `examples/`. */
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { writeLines } from '../../signaling-server/operations/output.ts';
import { finish } from '../../src/cli/command-line.ts';
import { endSignal } from '../../src/cli/end-signal.ts';
import { createProject } from './create/create-project.ts';
import { findLibrary } from './create/library.ts';
import { changeDirectory } from './create/next-commands.ts';

export function addCreate(program: Command): void {
  program
    .command('create')
    .summary('creates a project from the starter, or from another example')
    .description(
      'Creates a project with a shared board of cards, in Vite, React and TypeScript. The project gets a packed ' +
        'copy of Flotilla in vendor/, so that it still installs after it is moved or cloned. Needs npm, but no network.',
    )
    .argument('<folder>', 'a new or empty folder or repository, which also names the package and the Worker')
    .option('--example <name>', "the application to copy from this package's examples/", 'board')
    .option('--hosted', 'let the Worker store the groups, for users who are rarely online together')
    .addHelpText('after', '\nExit status: 0 if the project was created, 2 if it was not.')
    .action((folder: string, options: { readonly example: string; readonly hosted?: true }) =>
      finish(async () => {
        const advice: string[] = [];
        const advise = (sentence: string): void => void advice.push(sentence);
        const commands = await createProject({
          library: findLibrary(),
          folder,
          signal: endSignal(),
          advise,
          ...options,
        });
        const isHere = resolve(folder) === process.cwd();
        const next = isHere ? commands : [changeDirectory(folder, process.platform), ...commands];
        const heading = `Created ${resolve(folder)} from the example "${options.example}". Next, run:`;
        writeLines(process.stdout, heading, '', ...next.map((line) => `  ${line}`), '', ...advice);
        return 0;
      }),
    );
}
