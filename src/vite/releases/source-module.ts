/** One file of an application's rules, as a release sees it. */
import { type CanonicalCode, canonicalCode } from './canonical-code.ts';
import { readCode, readJson, readText } from './saved-files.ts';
import {
  applyEdits,
  child,
  children,
  descendants,
  type Edit,
  isScript,
  nameOf,
  type Node,
  parseScript,
} from './syntax.ts';

export interface SourceModule {
  readonly path: string;
  /** The source without calls of `developmentMode`. */
  readonly text: string;
  /** The syntax of `text`. That of a JSON file has no statements. */
  readonly program: Node;
  readonly code: CanonicalCode;
  /** The string literal of each import, including those of types. */
  readonly specifiers: readonly Node[];
}

export const isFlotilla = (specifier: string): boolean => /^flotilla($|\/)/.test(specifier);

/**
 * Returns the edits that turn `developmentMode(machine)` into `machine`. In a development process, all frozen copies
 * would otherwise become the one that was loaded last.
 */
function unwrapMachines(program: Node): Edit[] {
  const wrappers = canonicalCode(program).links.flatMap(({ local, imported, specifier }) => {
    if (!isFlotilla(specifier)) return [];
    if (imported === '*') return `${local}.developmentMode`;
    return imported === 'developmentMode' ? local : [];
  });
  const pathOf = (callee: Node | undefined): string =>
    callee?.type === 'MemberExpression'
      ? `${nameOf(child(callee, 'object'))}.${nameOf(child(callee, 'property'))}`
      : nameOf(callee);
  return descendants(program).flatMap((call) => {
    const machine = child(call, 'arguments');
    if (machine === undefined || !wrappers.includes(pathOf(child(call, 'callee')))) return [];
    // Without parentheses, an operator in the argument could bind to what surrounds the call.
    const [open = '', close = ''] = /^(CallExpression|Identifier)$/.test(machine.type) ? '' : '()';
    return [
      { start: call.start, end: machine.start, text: open },
      { start: machine.end, end: call.end, text: close },
    ];
  });
}

function readJsonModule(path: string): SourceModule {
  const data = { type: 'Json', start: 0, end: 0, value: JSON.stringify(readJson(path)) };
  const code = { statements: [data], links: [] };
  return { path, text: readText(path), program: parseScript('', path), code, specifiers: [] };
}

/** @throws Refusal for a syntax error */
export function readModule(path: string): SourceModule {
  return isScript(path) ? parseModule(readCode(path).replace(/^#!.*/, ''), path) : readJsonModule(path);
}

/** @throws Refusal for a syntax error */
export function parseModule(written: string, path: string): SourceModule {
  const asWritten = parseScript(written, path);
  const text = applyEdits(written, unwrapMachines(asWritten));
  const program = text === written ? asWritten : parseScript(text, path);
  const specifiers = descendants(program)
    .flatMap((node) => children(node, node.type === 'TSImportType' ? 'argument' : 'source'))
    .filter(({ type }) => type === 'StringLiteral');
  const { statements, links } = canonicalCode(program);
  // Whether a machine is wrapped makes no difference, so the import of the wrapper must make none either.
  const needed = links.filter(({ imported, specifier }) => imported !== 'developmentMode' || !isFlotilla(specifier));
  return { path, text, program, code: { statements, links: needed }, specifiers };
}

/** Returns the text of a module with other imports. */
export function withSpecifiers({ text, specifiers }: SourceModule, replace: (specifier: string) => string): string {
  const edits = specifiers.flatMap((literal) => {
    const specifier = replace(nameOf(literal));
    if (specifier === nameOf(literal)) return [];
    return { start: literal.start, end: literal.end, text: quoted(specifier) };
  });
  return applyEdits(text, edits);
}

/** Returns a string literal, in single quotes unless it needs escapes. */
export const quoted = (text: string): string => (/['\\\n]/.test(text) ? JSON.stringify(text) : `'${text}'`);
