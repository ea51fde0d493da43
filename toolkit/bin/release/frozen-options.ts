/** Gives a release a `tsconfig.json` of its own, so that its files compile as their originals did. */
import {
  type ClassOptions,
  type CompilerOptions,
  compilerOptionsOf,
  isCompiled,
} from '../../../src/vite/releases/compiler-options.ts';
import type { SourceModule } from '../../../src/vite/releases/source-module.ts';
import { descendants, isTypeScript } from '../../../src/vite/releases/syntax.ts';
import type { WorkingRules } from '../../../src/vite/releases/working-rules.ts';

export interface FrozenOptions {
  /** The content of each configuration file, by its name. */
  readonly configs: ReadonlyMap<string, object>;
  readonly classOptions: ClassOptions;
}

/** What an editor needs to read the copies. With the measured options beside them, these change no behaviour. */
const editorOptions = {
  ...{ target: 'ESNext', module: 'ESNext', moduleResolution: 'bundler' },
  ...{ strict: true, allowJs: true, allowImportingTsExtensions: true, skipLibCheck: true, noEmit: true },
};

function classOptionsOf({ code }: SourceModule, options: CompilerOptions): CompilerOptions | null {
  const types = new Set(code.statements.flatMap(descendants).map(({ type }) => type));
  const { useDefineForClassFields, experimentalDecorators } = options;
  if (types.has('Decorator')) return { useDefineForClassFields, experimentalDecorators };
  return types.has('ClassProperty') || types.has('TSParameterProperty') ? { useDefineForClassFields } : null;
}

/**
 * @param modules by the names of their copies, with the machine's file first
 * @throws Refusal
 */
export async function freezeOptions(
  working: WorkingRules,
  modules: ReadonlyMap<string, SourceModule>,
): Promise<FrozenOptions> {
  const groups = new Map<string, { readonly compilerOptions: object; readonly files: string[] }>();
  const classOptions: Record<string, CompilerOptions> = {};
  for (const [name, module] of modules) {
    if (!isCompiled(name)) continue;
    const options = await compilerOptionsOf(working.config, module.path);
    if (options === null) continue;
    const key = JSON.stringify(options);
    const group = groups.get(key) ?? { compilerOptions: { ...editorOptions, ...options }, files: [] };
    group.files.push(name);
    groups.set(key, group);
    const needed = isTypeScript(name) ? classOptionsOf(module, options) : null;
    if (needed !== null) classOptions[name] = needed;
  }

  // Files with other options, such as those of a workspace's package, become referenced projects.
  const [first, ...others] = groups.values();
  const configs = new Map<string, object>(others.map((group, i) => [`tsconfig.${i + 2}.json`, group]));
  const references = [...configs.keys()].map((name) => ({ path: `./${name}` }));
  if (first !== undefined) configs.set('tsconfig.json', { ...first, ...(others.length > 0 && { references }) });
  return { configs, classOptions };
}
