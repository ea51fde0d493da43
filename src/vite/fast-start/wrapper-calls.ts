/**
 * Runs the required modules of a lazy file at their turn, for `package-chunks.ts`. Rolldown wraps each in a function,
 * and moves one statement that calls it by other rules if the file comes from a group. This moves it to where the trial
 * build has it. Both builds have the same modules in that file, but their names can have other suffixes.
 */
import type { RenderedChunk } from './build.ts';

type Modules = RenderedChunk['modules'];

interface Line {
  text: string;
}

interface Call {
  /** The id of the module whose wrapper is called. */
  readonly called: string;
  readonly line: Line;
}

/** A line of other code, with the calls just above it. Those can belong to earlier modules. */
interface Step {
  readonly calls: readonly Call[];
  readonly line: Line;
}

interface Listing {
  readonly lines: ReadonlyMap<string, readonly Line[]>;
  /** The steps of each module, and one for the end of the file. */
  readonly steps: ReadonlyMap<string, readonly Step[]>;
  readonly end: Line;
}

const wrapperDefinition = /^var ((?:init|require)_\S+) = .*__(?:esm|commonJS)/m;
const wrapperCall = /^\s*(?:(?:var )?\S+ = )?(?:\/\* @__PURE__ \*\/ )?(?:__toESM\()?(\S+?)\(\)(?:, 1)?\)?;$/;
const withoutEffect = /^\s*(\/\/|$|var [^=]+;$)/;
/** A statement can move into a wrapper, so the declaration of its variable stays behind. */
const declaration = /^\s*var (\S+) = /;
const namespaceStart = /^var \S+ = \/\* @__PURE__ \*\/ __exportAll\(/;

/** Leaves out comments, bare declarations and the module's namespace object, which only one of the builds may need. */
function statementsIn(lines: readonly Line[]): readonly Line[] {
  const all = lines.filter(({ text }) => !withoutEffect.test(text));
  const start = all.findIndex(({ text }) => namespaceStart.test(text));
  const length = all.slice(start).findIndex(({ text }) => text.endsWith(');')) + 1;
  return start === -1 ? all : all.toSpliced(start, length);
}

function listingOf(modules: Modules): Listing {
  const codes = Object.entries(modules).map(([id, { code }]) => [id, code ?? ''] as const);
  const wrapped = new Map(codes.map(([id, code]) => [wrapperDefinition.exec(code)?.[1], id]));
  wrapped.delete(undefined);
  const lines = new Map(codes.map(([id, code]) => [id, code.split('\n').map((text) => ({ text }))]));
  const steps = new Map<string, Step[]>();
  const pending: Call[] = [];
  for (const [id, own] of lines) {
    const ownSteps: Step[] = [];
    for (const line of statementsIn(own)) {
      const called = wrapped.get(wrapperCall.exec(line.text)?.[1]);
      if (called === undefined) ownSteps.push({ calls: pending.splice(0), line });
      else pending.push({ called, line });
    }
    steps.set(id, ownSteps);
  }
  const end = { text: '' };
  return { lines, steps: steps.set('', [{ calls: pending, line: end }]), end };
}

const calledIn = ({ calls }: Step): string => calls.map(({ called }) => called).join();

/** Returns the steps whose calls differ. Of a module that has other lines too, only the first step can be compared. */
function differences(built: Listing, tried: Listing): { readonly step: Step; readonly wanted: Step }[] {
  return [...built.steps].flatMap(([id, steps]) => {
    const theirs = tried.steps.get(id) ?? [];
    return (steps.length === theirs.length ? steps : steps.slice(0, 1)).flatMap((step, index) => {
      const wanted = theirs[index];
      return wanted === undefined || calledIn(wanted) === calledIn(step) ? [] : { step, wanted };
    });
  });
}

/** Removes the first call of a module from `calls`, and returns it. */
function take(calls: Call[], called: string): Call | undefined {
  const index = calls.findIndex((call) => call.called === called);
  return index === -1 ? undefined : calls.splice(index, 1)[0];
}

function unordered({ name }: RenderedChunk): Error {
  const remedy = 'load each of its modules either with `import` or with `require()`, or remove the plugin';
  return new Error(`fastStart() cannot keep the order of the modules in ${name}: ${remedy}`);
}

/**
 * Keeps all line numbers, so the source map stays valid.
 * @param tried the modules of the same file in the trial build
 * @throws Error if the builds differ by more than moved calls
 */
export function withTrialCalls(code: string, chunk: RenderedChunk, tried: Modules): string {
  const built = listingOf(chunk.modules);
  // A step keeps those of its calls that it should have.
  const plans = differences(built, listingOf(tried)).map(({ step, wanted }) => {
    const spare = [...step.calls];
    return { step, spare, due: wanted.calls.map(({ called }) => ({ called, own: take(spare, called) })) };
  });
  if (plans.length === 0) return code;
  const moved = plans.flatMap(({ spare }) => spare);
  for (const { step, due } of plans) {
    for (const { called, own } of due.toReversed()) {
      const call = own ?? take(moved, called);
      if (call === undefined) throw unordered(chunk);
      const [, variable] = declaration.exec(call.line.text) ?? [];
      step.line.text = call.line.text.replace(declaration, '$1 = ') + step.line.text;
      call.line.text = variable === undefined ? '' : `var ${variable};`;
    }
  }
  if (moved.length > 0) throw unordered(chunk);

  let result = '';
  let position = 0;
  for (const [id, lines] of built.lines) {
    const before = chunk.modules[id]?.code ?? '';
    const start = code.indexOf(before, position);
    if (start === -1) throw unordered(chunk);
    result += code.slice(position, start) + lines.map(({ text }) => text).join('\n');
    position = start + before.length;
  }
  return `${result}${code.slice(position)}\n${built.end.text}`;
}
