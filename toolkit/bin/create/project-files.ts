/** Turns a template or an example into a project that works outside this repository, for `createProject`. */
import { createHash } from 'node:crypto';
import { isBuiltin } from 'node:module';
import { type Dependency, dependencyOn } from './dependency.ts';
import { canBeHosted, withHosting } from './hosting.ts';
import { type Files, filesIn, type PackedLibrary } from './library.ts';
import { nextCommands } from './next-commands.ts';
import { completeReadme, relocate } from './project-readme.ts';
import type { RegistryVersion } from './registry-version.ts';
import { templateFiles } from './templates.ts';

interface Manifest {
  readonly name?: string;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: object;
  readonly devDependencies?: object;
  readonly allowScripts?: Readonly<Record<string, boolean>>;
}

export interface Project {
  readonly files: Files;
  readonly commands: readonly string[];
  /** Sentences to print after the commands. */
  readonly advice: readonly string[];
}

/** One list serves all projects, because npm omits their own `.gitignore` files from the package. */
const gitignore = `node_modules/
*.log
.yarn/install-state.gz

# Build output
/dist/
/build/
/public/flotilla.js
/public/licenses.txt
.cloudflare/
.next/
.svelte-kit/
.wrangler/
next-env.d.ts
*.tsbuildinfo

# Test output
playwright-report/
test-results/

# Secrets and stored groups
.dev.vars*
.env*
*.local
/data/
flotilla-data/
`;

/** Cloudflare's limit for a Worker with preview URLs. npm allows more. */
const maxNameLength = 54;

/**
 * Returns a name that is valid for both a package and a Worker.
 * @param taken the project's dependencies, whose names it must not share
 */
export function projectName(folderName: string, taken: readonly string[]): string {
  const plain = folderName.normalize('NFKD').replaceAll(/\p{M}/gu, '').toLowerCase();
  const name = plain.match(/[a-z\d]+/g)?.join('-') ?? '';
  const losesLetters = /(?![a-z\d])[\p{L}\p{N}]/u.test(plain);
  if (name !== '' && name.length <= maxNameLength && !losesLetters) {
    return taken.includes(name) || isBuiltin(name) ? `${name}-app` : name;
  }
  // Without the hash, two such projects would get the same name, and deploying one would replace the other.
  const hash = createHash('sha256').update(folderName).digest('hex').slice(0, 6);
  const start = name.slice(0, maxNameLength - hash.length - 1).replace(/-$/, '');
  return `${start === '' ? 'app' : start}-${hash}`;
}

/** pnpm fails to install unless this file decides on each install script. pnpm 9 requires `packages`. */
function pnpmSettings(allowScripts: Readonly<Record<string, boolean>>): string {
  const decisions = Object.entries(allowScripts).map(([name, isAllowed]) => `  '${name}': ${isAllowed}\n`);
  return `# Only for pnpm. npm reads allowScripts in package.json.\npackages: ['.']\nallowBuilds:\n${decisions.join('')}`;
}

const yarnSettings = `# Only for Yarn. A release reads its packages from node_modules, which Plug'n'Play does not create.
nodeLinker: node-modules
`;

const viteConfiguration = `export default {
  build: { license: { fileName: 'licenses.txt' } }, // the notices that you must publish with the bundled packages
};
`;

/** The small examples run in Vite without a configuration, but their sites need the licence notices too. */
function withViteConfiguration(example: Files): Files {
  const { devDependencies = {} } = JSON.parse(String(example.get('package.json'))) as Manifest;
  const isConfigured = example.has('vite.config.ts') || example.has('vite.config.js');
  if (isConfigured || !('vite' in devDependencies)) return example;
  return new Map([...example, ['vite.config.js', viteConfiguration]]);
}

function hostedFilesOf(library: PackedLibrary, example: string): Files {
  const examples = new Set([...library.examples.keys()].map((path) => path.replace(/\/.*/, '')));
  const choices = [...examples].filter((name) => canBeHosted(filesIn(library.examples, name))).sort();
  if (choices.includes(example)) return withHosting(filesIn(library.examples, example));
  throw new Error(
    `--hosted replaces a signaling Worker, and "${example}" has none. Omit the option, use a --template, or choose one of: ${choices.join(', ')}.`,
  );
}

const hostingAdvice =
  'If your users are rarely online together, let the Worker store their data: use --hosted, or follow the README.';

interface ProjectOptions {
  readonly hosted?: boolean;
  /** The library's version on a registry. Without it, the project gets a packed copy. */
  readonly published?: RegistryVersion | null;
}

/** Returns the project for an example. */
export function projectFrom(
  library: PackedLibrary,
  example: string,
  folderName: string,
  { hosted = false, published = null }: ProjectOptions = {},
): Project {
  const files = hosted ? hostedFilesOf(library, example) : filesIn(library.examples, example);
  return standalone(dependencyOn(library, published), withViteConfiguration(files), folderName);
}

export function projectFromTemplate(
  library: PackedLibrary,
  template: string,
  folderName: string,
  { hosted = false, published = null }: ProjectOptions = {},
): Project {
  const files = templateFiles(library.templates, template);
  return standalone(dependencyOn(library, published), hosted ? withHosting(files) : files, folderName);
}

/** Names an application after its folder, and makes it depend on the library. */
function standalone(library: Dependency, application: Files, folderName: string): Project {
  const files = new Map(application);
  const textOf = (path: string): string => files.get(path)?.toString() ?? '';

  const { name: _exampleName, ...manifest } = JSON.parse(textOf('package.json')) as Manifest;
  const dependencies = { ...manifest.dependencies, flotilla: library.specifier };
  const name = projectName(folderName, Object.keys({ ...dependencies, ...manifest.devDependencies }));
  files.set('package.json', `${JSON.stringify({ name, ...manifest, dependencies }, null, 2)}\n`);
  if (manifest.allowScripts) files.set('pnpm-workspace.yaml', pnpmSettings(manifest.allowScripts));
  files.set('.yarnrc.yml', yarnSettings);
  files.set('.gitignore', gitignore);

  // Editing the text keeps the layout. The indentation distinguishes the Worker's name from those of its bindings.
  const wrangler = textOf('wrangler.json').replace(/(?<=^ {2}"name": ")[^"]*/m, name);
  if (files.has('wrangler.json')) files.set('wrangler.json', wrangler);

  for (const path of files.keys()) {
    if (path.endsWith('.md')) files.set(path, relocate(textOf(path), path));
  }
  const commands = nextCommands(manifest.scripts ?? {});
  const hasReleases = /\breleases\(/.test(textOf('vite.config.ts') + textOf('vite.config.js'));
  files.set('README.md', completeReadme(textOf('README.md'), { commands, library: library.section, hasReleases }));
  for (const [path, content] of library.files) {
    files.set(path, files.has(path) ? `${textOf(path)}\n${content.toString()}` : content);
  }
  return { files, commands, advice: [...library.advice, ...(canBeHosted(files) ? [hostingAdvice] : [])] };
}
