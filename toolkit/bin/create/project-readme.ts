/** Adapts the Markdown of an example to a project outside this repository, for `projectFrom`. */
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

export function completeReadme(readme: string, commands: readonly string[], tarball: string): string {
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
  return `${[readme.trimEnd(), ...run, '## The copy of Flotilla', library, ...update].join('\n\n')}\n`;
}
