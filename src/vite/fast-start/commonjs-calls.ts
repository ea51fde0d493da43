/**
 * Runs CommonJS modules at their turn, for `package-chunks.ts`. Rolldown wraps each in a function, which its importer
 * calls. Within the entry's file, it moves that call in front of the importer's later imports. Across files it does
 * not, so these functions add each call where the trial build has it. A wrapper runs its module only once.
 */
import { importPath, type RenderedChunk } from './build.ts';
import { type ExecutionOrder, isStylesheet } from './execution-order.ts';

interface Placed {
  readonly chunk: RenderedChunk;
  readonly code: string;
}

export interface Call {
  /** The name of the wrapper in its own chunk. */
  readonly wrapper: string;
  readonly from: RenderedChunk;
  readonly before: Placed;
}

/** Returns the line that calls the wrapper outside any function, or -1. Its name's suffix differs between chunks. */
const lineOfCall = (code: string, wrapper: string): number =>
  code
    .split('\n')
    .findIndex((line) => /^(var |require_)/.test(line) && line.replaceAll(/\$\d+\(/g, '(').includes(`${wrapper}(`));

function placesIn(chunks: readonly RenderedChunk[]): ReadonlyMap<string, Placed> {
  const placed = new Map<string, Placed>();
  for (const chunk of chunks) {
    for (const [id, { code }] of Object.entries(chunk.modules)) placed.set(id, { chunk, code: code ?? '' });
  }
  return placed;
}

/** Returns the name of a module's wrapper, with and without the suffix that makes it unique in its chunk. */
function wrapperIn({ code }: Placed): { readonly name: string; readonly wrapper: string } | null {
  const [, name, suffix = ''] = /^var (require_\S+?)(\$\d+)? = /m.exec(code) ?? [];
  return name === undefined ? null : { name, wrapper: name + suffix };
}

/** Returns the modules that run where they stand, and that a build without parts has in the entry's file. */
function inEntry(order: ExecutionOrder, placed: ReadonlyMap<string, Placed>): ReadonlySet<string> {
  const hoisted = new Set(order.hoisted.flat());
  const ids = order.modules.map(({ id }) => id);
  return new Set(ids.filter((id) => placed.has(id) && !order.wrapped.has(id) && !hoisted.has(id)));
}

/**
 * Returns the module in which a build without parts, which has `chunks`, first calls each CommonJS module, in the order
 * of those calls.
 */
export function firstCallers(order: ExecutionOrder, chunks: readonly RenderedChunk[]): ReadonlyMap<string, string> {
  const placed = placesIn(chunks);
  const candidates = [...inEntry(order, placed)];
  const calls = [...order.importedCommonJs].flatMap((id) => {
    const definition = placed.get(id);
    const names = definition && wrapperIn(definition);
    if (!names) return [];
    const lines = candidates.map((each) => {
      const code = placed.get(each)?.code ?? '';
      return !definition.chunk.isEntry || code.includes(`${names.wrapper}(`) ? lineOfCall(code, names.name) : -1;
    });
    const turn = lines.findIndex((line) => line !== -1);
    const caller = candidates[turn];
    return caller === undefined ? [] : { id, caller, turn, line: lines[turn] ?? 0 };
  });
  calls.sort((one, other) => one.turn - other.turn || one.line - other.line);
  return new Map(calls.map(({ id, caller }) => [id, caller]));
}

/** Returns those of `candidates` that run at or after a position of the order. */
const runningFrom = (position: number, { modules }: ExecutionOrder, candidates: ReadonlySet<string>): string[] =>
  modules.slice(position).flatMap(({ id }) => (candidates.has(id) ? id : []));

/** Returns the calls to add, in order. `parts` include the styles, and `roots` has the file that they were cut from. */
export function commonJsCalls(
  order: ExecutionOrder,
  parts: readonly RenderedChunk[],
  roots: readonly RenderedChunk[],
): Call[] {
  const placed = placesIn([...parts, ...roots]);
  const candidates = inEntry(order, placed);
  return [...order.firstCallers].flatMap(([id, caller]) => {
    const definition = placed.get(id);
    const names = definition && wrapperIn(definition);
    if (!names || roots.includes(definition.chunk)) return [];
    const position = order.modules.findIndex((module) => module.id === caller);
    const next = runningFrom(position, order, candidates).find(
      (each) => placed.get(each)?.code !== '' && !isStylesheet(each),
    );
    const before = next === undefined ? undefined : placed.get(next);
    return before === undefined ? [] : { wrapper: names.wrapper, from: definition.chunk, before };
  });
}

const aliasOf = ({ from, wrapper }: Call): string => `${from.name.replaceAll('-', '_')}$${wrapper}`;

function statementOf(call: Call): string {
  const { from, before, wrapper } = call;
  if (from.fileName === before.chunk.fileName) return `${wrapper}();`;
  return `import { ${aliasOf(call)} } from ${importPath(before.chunk, from)}; ${aliasOf(call)}();`;
}

/** Adds no line above the end, and writes in front of a module's opening comment, so the source map stays valid. */
export function withCalls(code: string, { fileName }: RenderedChunk, calls: readonly Call[]): string {
  let result = code;
  for (const call of calls) {
    if (call.before.chunk.fileName === fileName) {
      result = result.replace(call.before.code, (module) => `;${statementOf(call)}${module}`);
    } else if (call.from.fileName === fileName) {
      result += `\nexport { ${call.wrapper} as ${aliasOf(call)} };`;
    }
  }
  return result;
}
