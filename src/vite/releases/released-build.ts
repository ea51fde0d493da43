/** Decides which machine a build gets, and puts that in the place of the working one. */
import { basename, resolve } from 'node:path';
import { checkRules } from './check.ts';
import { releaseFunction } from './index-file.ts';
import { Refusal, releaseCommand, shown } from './refusal.ts';
import { fingerprintOf } from './release.ts';
import type { ReleaseSettings, ViteConfig } from './settings.ts';
import { quoted } from './source-module.ts';
import { applyEdits, exportedConstants, parseScript } from './syntax.ts';
import { firstIdOf, realPath, type ViteResolver, WorkingRules } from './working-rules.ts';

/** Returns the new source of a module; null if it is not that of the machine. */
export type Transform = (code: string, id: string) => string | null;

interface Replacement {
  /** Is appended to the module, where it moves no line. */
  readonly declarations: string;
  /** Returns the new initializer of the machine's constant. */
  initializer(working: string): string;
}

/** Returns the newest release. Line breaks keep the positions of the rest of the module. */
function releasedMachine(variable: string, name: string, index: string): Replacement {
  return {
    declarations: `import { ${name} as ${variable} } from ${quoted(index.replaceAll('\\', '/'))};`,
    initializer: (working) => variable + working.replaceAll(/[^\n]/g, ''),
  };
}

/**
 * Returns the working machine as a first release. Should such a build be deployed, existing groups halt instead of
 * running it, and new groups record a fingerprint that the same source still gets later.
 */
function unreleasedMachine(variable: string, id: string): Replacement {
  const call = `release(rules, ${Number.parseInt(id)}, ${quoted(fingerprintOf(id))})`;
  return {
    declarations: [
      `import { defineMachine as ${variable}Define } from 'flotilla';`,
      `function ${variable}(rules, defineMachine = ${variable}Define) {`,
      releaseFunction,
      // A build in development mode keeps its groups apart by itself.
      `return rules.onEdit ? rules : ${call};`,
      '}',
    ].join('\n'),
    initializer: (working) => `${variable}(${working})`,
  };
}

async function chooseMachine(config: ViteConfig, working: WorkingRules): Promise<Replacement> {
  const variable = `flotillaRelease_${working.export}`;
  const isTest = config.mode === 'test';
  if (isTest && resolve(config.root, config.build.outDir) === resolve(config.root, 'dist')) {
    throw new Refusal(
      'A build with --mode test has unreleased rules, so it must not be left in dist.',
      'Add --outDir test-results/site to this command, and to `vite preview`.',
    );
  }
  const checked = isTest ? null : await checkRules(working);
  if (checked !== null) return releasedMachine(variable, working.export, checked.index);

  const id = firstIdOf(working.export, await working.trace());
  const remedy = isTest ? 'Build without --mode test' : `Run ${releaseCommand} first`;
  config.logger.warn(
    `flotilla: this build is not for deployment, because it has the unreleased rules ${id}. ${remedy}.`,
  );
  return unreleasedMachine(variable, id);
}

/**
 * @param resolveInPlugins resolves an import that Vite's own resolver does not know
 * @throws Refusal
 */
export async function prepareBuild(
  config: ViteConfig,
  settings: ReleaseSettings,
  resolveInPlugins: ViteResolver,
): Promise<Transform> {
  const working = new WorkingRules(config, settings, resolveInPlugins);
  const replacement = await chooseMachine(config, working);
  const name = basename(working.file).toLowerCase();
  return (code, id) => {
    // With `?raw`, `?url` or `?worker`, the module is not the file's code.
    if (/[?&](raw|url|worker|sharedworker)(&|$)/.test(id)) return null;
    const path = id.replace(/\?[^/]*$/, '');
    if (!path.toLowerCase().endsWith(name) || realPath(path) !== working.file) return null;
    const machine = exportedConstants(parseScript(code, path)).get(working.export);
    if (machine === undefined) {
      throw new Refusal(`Another plugin has changed ${shown(path)}. Put \`releases()\` first among Vite's plugins.`);
    }
    const { start, end } = machine;
    const edited = applyEdits(code, [{ start, end, text: replacement.initializer(code.slice(start, end)) }]);
    return `${edited}\n${replacement.declarations}\n`;
  };
}
