/** Adapts the Markdown of a template or an example to a project outside this repository, for `project-files.ts`. */
import { posix } from 'node:path';

/** Points links that leave the example to the installed package, and installs Flotilla from `vendor`. */
export function relocate(markdown: string, path: string): string {
  const installed = posix.relative(posix.dirname(path), 'node_modules/flotilla');
  return markdown
    .replaceAll(/(?<=\]\(|^\[.+\]: )\.\.\/[^)\s]*/gm, (link) => {
      const target = posix.join(posix.dirname(path), link);
      return target.startsWith('../') ? posix.join(installed, 'examples/this', target) : link;
    })
    .replaceAll('npm install --install-links ~/flotilla', 'npm install');
}

const guides = 'node_modules/flotilla/docs/guides';
const replayWarning = `## Before you publish

**Editing the reducer after a deployment changes stored results, and can lose data**, because members replay their
stored commands with the new code. Before the first deployment,
[set up releases](${guides}/migrations.md#set-up-releases), or
[write versions by hand](${guides}/manual-versions.md#versioning-by-hand).`;

interface ReadmeFacts {
  readonly commands: readonly string[];
  /** The path of the packed library in the project. */
  readonly tarball: string;
  /** Whether the project has the Vite plugin `releases`. */
  readonly hasReleases: boolean;
}

export function completeReadme(readme: string, { commands, tarball, hasReleases }: ReadmeFacts): string {
  const warning = hasReleases ? [] : [replayWarning];
  const run = readme.includes('npm install') ? [] : ['## Run', ['```sh', ...commands, '```'].join('\n')];
  const library =
    `Flotilla is not on npm, so this project installs it from \`${tarball}\`. Commit that file. After\n` +
    '`npm install`, the [manual](node_modules/flotilla/README.md) is in `node_modules/flotilla`.';
  const update = [
    'To update it, run these commands here. `../flotilla` is a clone of Flotilla in which you have run `npm ci`.',
    ['```sh', 'npm pack ../flotilla --pack-destination vendor', `npm install ./${tarball}`, '```'].join('\n'),
    'Install the file whose name `npm pack` prints last, and commit it with `package.json` and the lock file. Without the\n' +
      "file's name, npm keeps the old code if the version is the same. Then read [Upgrading](node_modules/flotilla/docs/upgrading.md).",
  ];
  return `${[readme.trimEnd(), ...run, ...warning, '## The copy of Flotilla', library, ...update].join('\n\n')}\n`;
}
