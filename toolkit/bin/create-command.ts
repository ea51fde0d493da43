/** `flotilla create`: starts a project from an application of `templates/` or `examples/`. */
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { writeLines } from '../../signaling-server/operations/output.ts';
import { finish } from '../../src/cli/command-line.ts';
import { endSignal } from '../../src/cli/end-signal.ts';
import { createProject, type Source } from './create/create-project.ts';
import { findLibrary } from './create/library.ts';
import { changeDirectory } from './create/next-commands.ts';
import { templateNames } from './create/templates.ts';

interface CreateOptions {
  readonly template?: string;
  readonly example?: string;
  readonly hosted?: true;
}

const notes = `
A template is a small start for your own application, in Vite and TypeScript:
replace its rules and its view. An example is a finished application to read
and run. Without either option, you get the example "board", a board of cards.

  flotilla create my-app --template react
  flotilla create my-quiz --example quiz

Exit status: 0 if the project was created, 2 if it was not.`;

function sourceOf({ template, example }: CreateOptions): Source {
  if (template === undefined) return { kind: 'example', name: example ?? 'board' };
  if (example === undefined) return { kind: 'template', name: template };
  throw new Error('Use either --template, for a small start, or --example, for a finished application, but not both.');
}

export function addCreate(program: Command): void {
  program
    .command('create')
    .summary('creates a project from a small template, or from an example')
    .description(
      'Creates a project from a small template, or from a finished example. If npm or pnpm has installed ' +
        'Flotilla from a registry, the project depends on that version. Otherwise it gets a packed copy in vendor/, ' +
        'so that it still installs after it is moved or cloned. Needs npm, but no network.',
    )
    .argument('<folder>', 'a new or empty folder or repository, which also names the package and the Worker')
    .option('--template <name>', `a small application to make your own: ${templateNames.join(', ')}`)
    .option('--example <name>', "a finished application from this package's examples/")
    .option('--hosted', 'let the Worker store the groups, for users who are rarely online together')
    .addHelpText('after', notes)
    .action((folder: string, options: CreateOptions) =>
      finish(async () => {
        const source = sourceOf(options);
        const advice: string[] = [];
        const advise = (sentence: string): void => void advice.push(sentence);
        const commands = await createProject({
          library: findLibrary(),
          folder,
          signal: endSignal(),
          advise,
          source,
          hosted: options.hosted === true,
        });
        const isHere = resolve(folder) === process.cwd();
        const next = isHere ? commands : [changeDirectory(folder, process.platform), ...commands];
        const heading = `Created ${resolve(folder)} from the ${source.kind} "${source.name}". Next, run:`;
        writeLines(process.stdout, heading, '', ...next.map((line) => `  ${line}`), '', ...advice);
        return 0;
      }),
    );
}
