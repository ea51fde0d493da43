/** Splits a module into the parts that the rules can reach one by one. */
import { canonicalCode, isErased } from './canonical-code.ts';
import { declaredBy, type Reference, referencesIn } from './references.ts';
import { type Effect, effectOf } from './side-effects.ts';
import type { SourceModule } from './source-module.ts';
import { child, children, isScript, nameOf, type Node } from './syntax.ts';

/** A statement at the top level, or one declarator of it. */
export interface Part {
  readonly module: SourceModule;
  /** The syntax as written, without `export`. */
  readonly source: Node;
  readonly code: Node;
  /** The variables that it declares. An anonymous default export declares `default`. */
  readonly names: readonly string[];
  readonly references: readonly Reference[];
  readonly effect: Effect;
}

export interface TopLevel {
  readonly parts: readonly Part[];
  /** The variable behind each export, other than those of `export … from`. */
  readonly exports: ReadonlyMap<string, string>;
}

/** A release imports an updated package under a name such as `zod-4.6.7`. */
const versionOfAlias = /-\d+\.\d+\.\d+[^/]*/;

type Declared = Pick<Part, 'source' | 'code' | 'names'>;

function split(program: Node, statement: Node): Declared[] {
  const inner = child(statement, 'declaration') ?? statement;
  if (inner.type === 'ExportNamedDeclaration') return [];
  const isList = inner.type === 'VariableDeclaration';
  return (isList ? children(inner, 'declarations') : [inner]).flatMap((source) => {
    const alone = isList ? { ...inner, declarations: [source] } : source;
    const names = declaredBy(alone);
    if (statement.type === 'ExportDefaultDeclaration' && names.length === 0) names.push('default');
    return canonicalCode({ ...program, body: [alone] }).statements.map((code) => ({ source, code, names }));
  });
}

/** Returns the names that a statement declares or imports as types. */
function typesOf(statement: Node): string[] {
  const inner = child(statement, 'declaration') ?? statement;
  if (/^TS(TypeAlias|Interface)Declaration$/.test(inner.type)) return declaredBy(inner);
  const imported = inner.type === 'ImportDeclaration' ? children(inner, 'specifiers') : [];
  return imported.filter((it) => isErased(inner) || isErased(it)).map((it) => nameOf(child(it, 'local')));
}

export function topLevelOf(module: SourceModule): TopLevel {
  const { program, path } = module;
  const exports = new Map<string, string>();
  const data = isScript(path) ? [] : module.code.statements;
  const declared: Declared[] = data.map((code) => ({ source: code, code, names: ['default'] }));
  const body = children(program, 'body');
  for (const statement of body.filter((it) => !isErased(it) && child(it, 'source') === undefined)) {
    const found = split(program, statement);
    declared.push(...found);
    for (const name of found.flatMap(({ names }) => names)) {
      if (statement.type === 'ExportDefaultDeclaration') exports.set('default', name);
      else if (statement.type === 'ExportNamedDeclaration' || statement.isExport === true) exports.set(name, name);
    }
    for (const it of children(statement, 'specifiers')) {
      if (!isErased(it)) exports.set(nameOf(child(it, 'exported')), nameOf(child(it, 'local')));
    }
  }

  const variables = new Set(declared.flatMap(({ names }) => names));
  function originOf(name: string): string | null {
    const link = module.code.links.find(({ local }) => local === name);
    if (link !== undefined) return `${link.specifier.replace(versionOfAlias, '')}:${link.imported}`;
    return variables.has(name) ? null : name;
  }
  // `export default Name` looks like code even if it names a type.
  const types = body.flatMap(typesOf).filter((name) => originOf(name) === name);
  const parts = declared
    .filter(({ code }) => code.type !== 'Identifier' || !types.includes(nameOf(code)))
    .map((it) => ({
      ...it,
      module,
      references: referencesIn(it.code),
      // A block can hide a `var`, which others use.
      effect: it.names.length === 0 ? 'any' : effectOf(it.code, originOf),
    }));
  return { parts, exports };
}
