/** How a new project gets Flotilla, for `project-files.ts`: from a registry, or from its own packed copy. */
import type { Files, PackedLibrary } from './library.ts';
import type { RegistryVersion } from './registry-version.ts';

export interface Dependency {
  /** The value of `flotilla` in `dependencies`. */
  readonly specifier: string;
  /** Files to add. A text is appended to the project's file of the same name. */
  readonly files: Files;
  /** The last section of the project's README. */
  readonly section: string;
  /** Sentences to print. */
  readonly advice: readonly string[];
}

const publicRegistry = 'https://registry.npmjs.org/';
const upgrading = 'node_modules/flotilla/docs/upgrading.md';
const manual = 'After `npm install`, the [manual](node_modules/flotilla/README.md) is in `node_modules/flotilla`.';
const shellBlock = (...commands: readonly string[]): string => ['```sh', ...commands, '```'].join('\n');

const vendorRules = `# npm installs Flotilla from this file, so commit it even if other rules ignore archives.
!/vendor/
!/vendor/*.tgz
`;

function vendored({ tarballName, tarball }: PackedLibrary): Dependency {
  const path = `vendor/${tarballName}`;
  const paragraphs = [
    '## The copy of Flotilla',
    `This project installs Flotilla from \`${path}\`. Commit that file.\n${manual}`,
    'To update it, run these commands here. `../flotilla` is a clone of Flotilla in which you have run `npm ci`.',
    shellBlock('npm pack ../flotilla --pack-destination vendor', `npm install ./${path}`),
    'Install the file whose name `npm pack` prints last, and commit it with `package.json` and the lock file. Without the\n' +
      `file's name, npm keeps the old code if the version is the same. Then read [Upgrading](${upgrading}), which also\n` +
      'shows how to install Flotilla from a registry instead.',
  ];
  const files = new Map<string, Buffer | string>([
    [path, tarball],
    ['.gitignore', vendorRules],
  ]);
  return { specifier: `file:${path}`, files, section: paragraphs.join('\n\n'), advice: [] };
}

/** Keeps a project on a private registry. Without these settings, it would ask the public one for the same name. */
function registrySettings(registry: string): Files {
  const reason = '# Flotilla came from this registry. On another one, its name can belong to a different package.';
  return new Map([
    ['.npmrc', `${reason}\nregistry=${registry}\n`],
    ['.yarnrc.yml', `${reason}\nnpmRegistryServer: '${registry}'\n`],
  ]);
}

function fromRegistry({ version, registry }: RegistryVersion): Dependency {
  const paragraphs = [
    '## Update Flotilla',
    manual,
    'To update it, run this command here, and commit `package.json` and the lock file:',
    shellBlock('npm install --save-exact flotilla@latest'),
    `Then read [Upgrading](${upgrading}).`,
  ];
  // The version is exact, because the project's files were written for it, and only it is known to be ours.
  const dependency = { specifier: version, section: paragraphs.join('\n\n') };
  if (registry === publicRegistry) return { ...dependency, files: new Map(), advice: [] };
  const advice = `The project installs its packages from ${registry}, where Flotilla came from. See its .npmrc.`;
  return { ...dependency, files: registrySettings(registry), advice: [advice] };
}

export const dependencyOn = (library: PackedLibrary, published: RegistryVersion | null): Dependency =>
  published === null ? vendored(library) : fromRegistry(published);
