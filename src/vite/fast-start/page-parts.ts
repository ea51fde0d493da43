/**
 * Cuts the entry's modules into parts, for `package-chunks.ts`. A part is a contiguous run of the execution order, and
 * imports only earlier parts. The entry's file imports the parts in that order, so no module overtakes another.
 */
import { isLibrary, withSlashes } from './build.ts';
import { type ExecutionOrder, isStylesheet, type ModuleInfo } from './execution-order.ts';

/** A file whose leading modules move into parts. */
export interface Cut {
  readonly order: ExecutionOrder;
  /** See `pageParts`. */
  readonly parts: ReadonlyMap<string, string>;
}

export const partNames = ({ parts }: Cut): string[] => [...new Set(parts.values())];

interface Run {
  readonly kind: string;
  readonly modules: ModuleInfo[];
}

/** The kind of the application's own modules. */
const ownKind = 'app';

/** The chunk with all of the entry's stylesheets, so that Vite joins them as it does without the parts. */
export const stylesName = 'styles';

/** A run with less source than this, in characters, joins the packages before it. */
const smallRunLength = 8000;

/** Each part is a request of a first visit. */
const maxParts = 12;

/** The helpers of Vite and its plugins, which change as rarely as a package. */
const helpers = /^\0(vite\/|@oxc-project|plugin-vue:|\/@flotilla\/offline)/;

export const isOwnModule = (id: string): boolean => kindOf(id) === ownKind;

function kindOf(id: string): string {
  if (isLibrary(id)) return 'flotilla';
  return withSlashes(id).includes('/node_modules/') || helpers.test(id) ? 'packages' : ownKind;
}

const lengthOf = ({ modules }: Run): number => modules.reduce((sum, { code }) => sum + (code?.length ?? 0), 0);

function runOf(modules: ModuleInfo[]): Run {
  const kinds = modules.map(({ id }) => kindOf(id));
  return { kind: kinds.includes(ownKind) ? ownKind : (kinds[0] ?? ownKind), modules };
}

/** Returns the shortest runs that import no later module. Only an import cycle makes one longer than a module. */
function indivisibleRuns({ modules, hoisted, obstacle }: ExecutionOrder): Run[] {
  const hoistedIds = new Set(hoisted.flat());
  const positions = new Map(modules.map(({ id }, position) => [id, position]));
  const runs: Run[] = [];
  let pending: ModuleInfo[] = [];
  let reach = 0;
  for (const [position, module] of modules.slice(0, obstacle?.position ?? -1).entries()) {
    if (!isStylesheet(module.id) && !hoistedIds.has(module.id)) pending.push(module);
    reach = Math.max(reach, ...module.importedIds.map((id) => positions.get(id) ?? 0));
    if (reach > position || pending.length === 0) continue;
    runs.push(runOf(pending));
    pending = [];
  }
  return runs;
}

function joined(runs: readonly Run[], belongsTo: (previous: Run, run: Run) => boolean): Run[] {
  const result: Run[] = [];
  for (const run of runs) {
    const previous = result.at(-1);
    if (previous !== undefined && belongsTo(previous, run)) previous.modules.push(...run.modules);
    else result.push({ kind: run.kind, modules: [...run.modules] });
  }
  return result;
}

const isOwn = ({ kind }: Run): boolean => kind === ownKind;

/** A browser compiles each file while the next one downloads, so the library's large chunks start a file each. */
const startsFile = ({ kind, modules }: Run): boolean =>
  kind === 'flotilla' && modules.some(({ id }) => /\/chunks\/(base|browser)\.js$/.test(withSlashes(id)));

const continues = (previous: Run, run: Run): boolean => previous.kind === run.kind && !startsFile(run);

/** Returns the name of the part for each module that leaves the entry's file, in the order of the parts. */
export function pageParts(order: ExecutionOrder): ReadonlyMap<string, string> {
  const isSmallPackage = (previous: Run, run: Run): boolean =>
    !isOwn(previous) && !isOwn(run) && lengthOf(run) < smallRunLength;
  const byKind = joined(indivisibleRuns(order), continues);
  const parts = joined(byKind, (previous, run) => continues(previous, run) || isSmallPackage(previous, run));
  parts.splice(maxParts);
  // What follows the last large package stays with the entry.
  const lastLarge = parts.findLastIndex((part) => !isOwn(part) && lengthOf(part) >= smallRunLength);
  const last = lastLarge === -1 ? parts.findLastIndex((part) => !isOwn(part)) : lastLarge;
  const names = new Map<string, string>();
  if (last === -1) return names;
  const counts = new Map<string, number>();
  function addPart({ kind, modules }: Run): void {
    const count = (counts.get(kind) ?? 0) + 1;
    counts.set(kind, count);
    const name = count === 1 && kind !== 'flotilla' ? kind : `${kind}-${String(count)}`;
    for (const { id } of modules) names.set(id, name);
  }
  // A hoisted file stays as it is, with its own styles, which precede the entry's.
  for (const ids of order.hoisted) {
    const modules = order.modules.filter(({ id }) => ids.includes(id));
    if (modules.length > 0) addPart(runOf(modules));
  }
  for (const { id } of order.modules) if (isStylesheet(id) && !names.has(id)) names.set(id, stylesName);
  for (const part of parts.slice(0, last + 1)) addPart(part);
  return names;
}
