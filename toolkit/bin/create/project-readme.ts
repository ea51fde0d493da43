/** Adapts the Markdown of a template or an example to a project outside this repository, for `project-files.ts`. */
import { posix } from 'node:path';

/** Points links that leave the example to the installed package, and installs Flotilla with the other dependencies. */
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
  /** The section on how the project installs and updates Flotilla. */
  readonly library: string;
  /** Whether the project has the Vite plugin `releases`. */
  readonly hasReleases: boolean;
}

export function completeReadme(readme: string, { commands, library, hasReleases }: ReadmeFacts): string {
  const warning = hasReleases ? [] : [replayWarning];
  const run = readme.includes('npm install') ? [] : ['## Run', ['```sh', ...commands, '```'].join('\n')];
  return `${[readme.trimEnd(), ...run, ...warning, library].join('\n\n')}\n`;
}
