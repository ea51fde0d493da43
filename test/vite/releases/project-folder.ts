/** A project in a temporary folder, for the tests of releases. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { isId } from '../../../src/vite/releases/release.ts';
import { temporaryFolder } from '../../server/hosting/fixture.ts';

export type Files = Readonly<Record<string, string>>;

/** Encodes a text as `>` does in Windows PowerShell. */
export const inUtf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}\r\n`, 'utf16le');

export class ProjectFolder {
  readonly root: string;

  /** @param subfolder its place in the temporary folder */
  constructor(files: Files = {}, subfolder = 'my project') {
    this.root = join(realpathSync.native(temporaryFolder()), subfolder);
    mkdirSync(this.root, { recursive: true });
    this.write(files);
  }

  at(path: string): string {
    return join(this.root, path);
  }

  /** Makes this the current directory until the test ends. */
  enter(): void {
    const previous = process.cwd();
    process.chdir(this.root);
    onTestFinished(() => process.chdir(previous));
  }

  has(path: string): boolean {
    return existsSync(this.at(path));
  }

  read(path: string): string {
    return readFileSync(this.at(path), 'utf8');
  }

  write(files: Readonly<Record<string, string | Uint8Array>>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(this.at(path)), { recursive: true });
      writeFileSync(this.at(path), text);
    }
  }

  /** Replaces a text that the file must contain. */
  edit(path: string, text: string | RegExp, replacement: string): void {
    expect(this.read(path), path).toMatch(text);
    this.write({ [path]: this.read(path).replace(text, () => replacement) });
  }

  /** Applies the diffs that `flotilla release --adopt` has printed. */
  applyEdits(output: string): void {
    for (const [, file = '', diff = ''] of output.matchAll(/^\d+\. In (\S+), .*\n((?: {3}[-+].*\n)+)/gm)) {
      for (const hunk of diff.split(/^(?= {3}-)/m)) {
        const linesOf = (sign: string): string =>
          [...hunk.matchAll(/^ {3}([-+])(.*)/gm)].flatMap(([, first, line]) => (first === sign ? line : [])).join('\n');
        this.edit(file, linesOf('-'), linesOf('+'));
      }
    }
  }

  remove(path: string): void {
    rmSync(this.at(path), { recursive: true });
  }

  /** Writes a package, in place of an installed one. */
  install(as: string, manifest: object, code: string): void {
    const folder = `node_modules/${as}`;
    const content = JSON.stringify({ name: as, type: 'module', main: 'index.js', ...manifest });
    this.write({ [`${folder}/package.json`]: content, [`${folder}/index.js`]: code });
  }

  /** Returns the names of the releases, in the order of their versions. */
  ids(folder = 'releases'): string[] {
    const ids = this.has(folder) ? readdirSync(this.at(folder)).filter(isId) : [];
    return ids.sort().sort((a, b) => Number.parseInt(a) - Number.parseInt(b));
  }

  /** Returns every file below a folder. */
  snapshot(folder: string): Files {
    const names = readdirSync(this.at(folder), { recursive: true, encoding: 'utf8' });
    const files = names.map((name) => `${folder}/${name}`).filter((path) => /\.(ts|js|json)$/.test(path));
    return Object.fromEntries(files.map((path) => [path, this.read(path)]));
  }

  git(...args: readonly string[]): string {
    const settings = ['user.name=Test', 'user.email=test@example.com', 'commit.gpgsign=false', 'core.autocrlf=false'];
    const options = { cwd: this.root, encoding: 'utf8', stdio: 'pipe' } as const;
    return execFileSync('git', [...settings.flatMap((setting) => ['-c', setting]), ...args], options);
  }

  /** Commits everything but the packages, in a new repository unless there is one. */
  commit(): void {
    if (!this.has('.gitignore')) this.write({ '.gitignore': 'node_modules\ndist\n' });
    if (!this.has('.git') && !this.has('../.git')) this.git('init', '--initial-branch=main');
    this.git('add', '--all');
    this.git('commit', '--message=Edit');
  }
}
