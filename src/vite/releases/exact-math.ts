/**
 * Shows that releases use no approximated function of `Math`, so that a page need not wait for the portable ones. Only
 * known globals and reviewed packages pass. Nothing here is stored.
 *
 * Reflection can defeat any such analysis, and so can a function that the page has put into a package or a built-in
 * object. `machine/environment/math-code.ts` then halts the member.
 */
import { approximatedNames } from '../../machine/environment/approximated-math.ts';
import type { External, Linker } from './linker.ts';
import { digestOfPackage } from './packages.ts';
import { reachedCode } from './reached-code.ts';
import { boundBy, type Reference } from './references.ts';
import type { Release } from './release.ts';
import { isFlotilla } from './source-module.ts';
import { child, children, descendants, nameOf, type Node } from './syntax.ts';
import type { Part } from './top-level.ts';
import { acrossReleases } from './working-rules.ts';

/**
 * The packages that call no such function, by `digestOfPackage`. They need a review, because Zod compiles its parsers
 * with `Function`. It builds them from its own strings and the escaped keys of a schema.
 */
const reviewedPackages: Readonly<Record<string, string>> = { 'zod@4.7.4': '8e84af25ad88c74cb399d1a3105b2174' };

/** The globals that lead neither to `Math` nor to code of the page. `Temporal` is often a polyfill. */
const closedGlobals = new Set(
  `undefined NaN Infinity arguments Object Array String Number Boolean BigInt Symbol RegExp Date JSON Intl Iterator
  Map Set WeakMap WeakSet Error TypeError RangeError SyntaxError ArrayBuffer DataView Int8Array Int16Array Int32Array
  Uint8Array Uint16Array Uint32Array Float32Array Float64Array isFinite isNaN parseFloat parseInt encodeURIComponent
  decodeURIComponent atob btoa structuredClone TextDecoder TextEncoder URL URLSearchParams console`.split(/\s+/),
);

const approximated = new Set<string>(approximatedNames);
const exactMembers = new Set(Object.getOwnPropertyNames(Math).filter((name) => !approximated.has(name)));

function isExactImport({ target, link }: External): boolean {
  if (target.kind === 'platform') return isFlotilla(link.specifier);
  return target.kind === 'released' || Object.values(reviewedPackages).includes(digestOfPackage(target.record));
}

/** `referencesIn` also reports the names in a list of parameters that this list binds. */
function isParameter({ name, parent }: Reference, nodes: readonly Node[]): boolean {
  return nodes.some((node) => {
    const parameters = children(node, 'params');
    if (!parameters.flatMap(boundBy).includes(name)) return false;
    return parameters.flatMap(descendants).some((it) => it === parent);
  });
}

/** The `constructor` of any function evaluates text. */
const mayEvaluate = (node: Node): boolean =>
  (node.type === 'ObjectProperty' ? node.key : nameOf(child(node, 'property'))) === 'constructor';

function isExactPart(linker: Linker, { module, code, references }: Part): boolean {
  const nodes = descendants(code);
  const isGlobal = (reference: Reference): boolean =>
    reference.name === 'eval' ||
    linker.resolve(module, reference).some((it) => it.kind === 'variable' && linker.partsOf(it).length === 0);
  const isClosed = ({ name, member, isWrite }: Reference): boolean =>
    name === 'Math' ? member !== null && exactMembers.has(member) && !isWrite : closedGlobals.has(name);
  return !nodes.some(mayEvaluate) && references.every((it) => isClosed(it) || !isGlobal(it) || isParameter(it, nodes));
}

/** Returns whether the rules and the conversions of all these releases do without the approximated functions. */
export async function usesOnlyExactMath(releases: readonly Release[]): Promise<boolean> {
  for (const { rules, export: name, conversions } of releases) {
    const roots = [reachedCode(rules, name), ...[...conversions.values()].map((graph) => reachedCode(graph, '*'))];
    for (const { linker, parts, externals } of (await Promise.all(roots.map(acrossReleases))).flat()) {
      if (!externals.every(isExactImport) || !parts.every((part) => isExactPart(linker, part))) return false;
    }
  }
  return true;
}
