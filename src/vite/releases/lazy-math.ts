/** The edits with which a page's build leaves the portable `Math` to a download. See `exact-math.ts` for when. */
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { exactMathKey } from '../../machine/environment/approximated-math.ts';
import { quoted } from './source-module.ts';
import { realPath } from './working-rules.ts';

/** `machine/environment/linked-math.ts` in the package, whose chunks share a folder. */
const linkedFile = 'linked-math.js';

/**
 * The query makes this a module of its own. `flotilla/machines` imports the file for `checkMachine`, and `fastStart`
 * cannot divide a page that imports one module in both ways.
 */
const lazyLink =
  "export const linkedMath = () => import('./portable-math.js?lazy').then(({ portableMath }) => portableMath);";

/**
 * Returns the new source of the module that links the functions; null for any other. Another copy of the library keeps
 * them, because it can run rules without opening a group.
 */
export function unlinkMath(id: string): string | null {
  if (!id.endsWith(linkedFile)) return null;
  return realPath(id) === realPath(join(dirname(fileURLToPath(import.meta.url)), linkedFile)) ? lazyLink : null;
}

/** Returns an expression for a machine that opens without the download. A machine derived from it has no such mark. */
export const markedExact = (machine: string): string =>
  `/* @__PURE__ */ globalThis.Object.defineProperty(${machine}, globalThis.Symbol.for(${quoted(exactMathKey)}), {})`;
