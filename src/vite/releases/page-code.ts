/**
 * Removes from a release what would not load without the page's build: JSX, `import()`, `import.meta`, assets, and
 * outside input that is read while a module loads. Other unused code stays, because types can refer to it.
 *
 * **This decides fingerprints, so it must leave alone every file without outside input or assets.** It does not depend
 * on what is reached, so the rules and their migrations get the same copy of a file. Reaching such code is refused.
 */
import type { Binding, Linker } from './linker.ts';
import { findBuildSyntax, findOutsideInput, omittedName } from './outside-input.ts';
import { memberOf } from './references.ts';
import { evaluatedNodes } from './side-effects.ts';
import { parseModule, type SourceModule } from './source-module.ts';
import { applyEdits, child, children, descendants, type Edit, nameOf, type Node } from './syntax.ts';
import type { Part } from './top-level.ts';

/** Returns whether an import may name a style sheet, an image, a component or another file that only a page loads. */
export const looksLikeAsset = (specifier: string): boolean =>
  /\.(s?css|sass|less|svg|png|jpe?g|gif|webp|avif|mp[34]|wav|ogg|woff2?|vue|svelte)$|\?\w/.test(specifier);

export const isAsset = (binding: Binding): boolean =>
  binding.kind === 'external' && binding.target.kind === 'platform' && looksLikeAsset(binding.link.specifier);

function needsPage({ module, code }: Part): boolean {
  const nodes = descendants(code);
  // Unlike `import.meta.glob`, `import.meta.env` does no harm in a function that is never called.
  const harmless = new Set(nodes.filter((it) => memberOf(it) === 'env').map((it) => child(it, 'object')));
  const syntax = findBuildSyntax(nodes.filter((it) => !harmless.has(it)));
  return (syntax ?? findOutsideInput(module.code, evaluatedNodes(code))) !== null;
}

/** Returns the edit that keeps a part's names, but makes them outside input for a migration that imports them. */
function omitPart({ module, source, names, references }: Part): Edit {
  // TypeScript would drop an import that is no longer used, and its side effects with it.
  const imports = module.code.links
    .map(({ local }) => local)
    .filter((it) => references.some(({ name }) => name === it));
  const body = `{ return [${[omittedName, ...imports].join(', ')}]; }`;
  const { start, end, type } = source;
  if (type === 'VariableDeclarator') return { start, end, text: names.map((it) => `${it} = () => ${body}`).join(', ') };
  return { start, end, text: `function ${names.filter((it) => it !== 'default').join('')}() ${body}` };
}

function omitImport(statement: Node): Edit {
  const stubs = children(statement, 'specifiers').map((it) => {
    const exported = nameOf(child(it, 'exported'));
    if (exported === '') return `const ${nameOf(child(it, 'local'))} = () => ${omittedName};`;
    return `export ${exported === 'default' ? exported : `const ${exported} =`} () => ${omittedName};`;
  });
  return { start: statement.start, end: statement.end, text: stubs.join(' ') || ';' };
}

/** Returns the statements of a module that import assets. */
export function assetImports({ graph }: Linker, module: SourceModule): Node[] {
  return children(module.program, 'body').filter((statement) => {
    const specifier = nameOf(child(statement, 'source'));
    return looksLikeAsset(specifier) && graph.targets.get(module)?.get(specifier)?.kind === 'platform';
  });
}

/** Returns the modules that have code of the page without it, by their paths. */
export function withoutPageCode(linker: Linker): Map<string, SourceModule> {
  const { modules } = linker.graph;
  const direct = new Set(modules.flatMap((module) => linker.partsIn(module)).filter(needsPage));
  const isOmitted = (binding: Binding): boolean =>
    isAsset(binding) || linker.partsOf(binding).some((part) => direct.has(part));
  const readsOmitted = (part: Part): boolean => part.effect !== 'none' && linker.dependenciesOf(part).some(isOmitted);

  const edited = new Map<string, SourceModule>();
  for (const module of modules) {
    const parts = linker.partsIn(module).filter((part) => direct.has(part) || readsOmitted(part));
    const edits = [...parts.map(omitPart), ...assetImports(linker, module).map(omitImport)];
    if (edits.length > 0) edited.set(module.path, parseModule(applyEdits(module.text, edits), module.path));
  }
  return edited;
}
