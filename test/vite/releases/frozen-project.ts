/** Freezes and checks a project's rules in this process, without Vite or a compiler. */
import { dirname, join } from 'node:path';
import { checkRules } from '../../../src/vite/releases/check.ts';
import { readHistory } from '../../../src/vite/releases/history.ts';
import type { ModuleGraph } from '../../../src/vite/releases/module-graph.ts';
import { defaultSettings } from '../../../src/vite/releases/settings.ts';
import { firstIdOf, type ViteResolver, WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import { writeIndex, writeRelease } from '../../../toolkit/bin/release/folder-writes.ts';
import { freezeFiles } from '../../../toolkit/bin/release/frozen-files.ts';
import { ProjectFolder } from './project-folder.ts';

interface Step {
  readonly version?: number;
  readonly parents?: readonly string[];
  /** The file of conversions from the first parent. */
  readonly conversions?: string;
}

export class FrozenProject extends ProjectFolder {
  file = 'src/rules.ts';
  aliases: readonly { readonly find: string | RegExp }[] = [];

  /** Resolves only relative imports with their extensions. */
  working(): WorkingRules {
    const resolve: ViteResolver = (specifier, importer) =>
      Promise.resolve(specifier.startsWith('.') ? join(dirname(importer), specifier) : undefined);
    const config = { root: this.root, resolve: { alias: this.aliases }, createResolver: () => resolve };
    return new WorkingRules(config, { ...defaultSettings, file: this.file }, resolve);
  }

  async firstId(): Promise<string> {
    return firstIdOf('machine', await this.working().trace());
  }

  /** Returns the id of the new release. */
  async freeze({ version = 1001, parents = [], conversions: file }: Step = {}): Promise<string> {
    const working = this.working();
    const conversions = new Map<string, ModuleGraph>();
    if (file !== undefined) conversions.set(parents[0] ?? '', await working.traceFrom(this.at(file)));
    const frozen = await freezeFiles(working, { version, parents, rules: await working.trace(), conversions });
    await writeRelease(working.folder, frozen);
    await writeIndex(working.folder, (await readHistory(working.folder)).releases);
    return frozen.id;
  }

  /** Returns the release that a build would run; undefined if there is none. */
  async check(): Promise<string | undefined> {
    return (await checkRules(this.working()))?.head.id;
  }
}
