/** Formats the public types and command lines as text, for reviewing API changes. */
import ts from 'typescript';
import { type Declarations, exportsOf, opaqueTypes, placeOf } from './declarations.ts';

const needed = 'not exported, but needed by the others';

/** Longer declarations have a line for each member. */
const foldedLength = 1000;

/**
 * Returns the report: the commands, then the declarations of each entry point or group of entry points that share them.
 * @param program the TypeScript program that contains the declarations
 */
export function writeReport(program: ts.Program, declarations: Declarations): string {
  const checker = program.getTypeChecker();
  const exported = new Map<ts.Symbol, string[]>();
  /** The classes that users can instantiate. Other constructors are not public API. */
  const values = new Set<ts.Symbol>();
  for (const [entry, path] of Object.entries(declarations.entries)) {
    for (const [name, { symbol, isValue }] of exportsOf(program, placeOf(declarations, path))) {
      if (isValue) values.add(symbol);
      const others = exported.get(symbol) ?? [];
      exported.set(symbol, [...others, name === symbol.name ? entry : `${entry} as ${name}`]);
    }
  }

  const textOf = (node: ts.Node): string => node.getText().replaceAll(/\s+/g, ' ');
  const isOfUsers = (member: ts.Node, symbol: ts.Symbol): boolean =>
    !/^(#|private )/.test(member.getText()) && (values.has(symbol) || !ts.isConstructorDeclaration(member));

  function describe(symbol: ts.Symbol, declaration: ts.Declaration): string {
    if (!ts.isInterfaceDeclaration(declaration) && !ts.isClassDeclaration(declaration)) {
      return textOf(ts.isVariableDeclaration(declaration) ? declaration.parent.parent : declaration);
    }
    const { members } = declaration;
    const head = declaration.getSourceFile().text.slice(declaration.getStart(), members.pos).replaceAll(/\s+/g, ' ');
    const lines = members.filter((member) => isOfUsers(member, symbol)).map(textOf);
    const folded = [head, ...lines, '}'].join(' ');
    return folded.length <= foldedLength ? folded : [head, ...lines.map((line) => `    ${line}`), '  }'].join('\n');
  }

  const reached = new Set(exported.keys());
  const reach = (node: ts.Node): void => {
    const named = ts.isIdentifier(node) ? checker.getSymbolAtLocation(node) : undefined;
    const symbol = named && (named.flags & ts.SymbolFlags.Alias) !== 0 ? checker.getAliasedSymbol(named) : named;
    const place = symbol?.declarations?.[0]?.getSourceFile().fileName;
    const isType = symbol && (symbol.flags & (ts.SymbolFlags.Type & ~ts.SymbolFlags.TypeParameter)) !== 0;
    // Iterating over a `Set` also visits the items added during the loop.
    if (isType && place?.startsWith(placeOf(declarations)) === true) reached.add(symbol);
    ts.forEachChild(node, reach);
  };
  const lines = new Map<string, string[]>();
  for (const symbol of reached) {
    if (opaqueTypes.has(symbol.name)) continue;
    for (const declaration of symbol.declarations ?? []) {
      const parts = ts.isClassDeclaration(declaration)
        ? [...(declaration.heritageClauses ?? []), ...declaration.members.filter((member) => isOfUsers(member, symbol))]
        : [declaration];
      parts.forEach(reach);
      const entries = exported.get(symbol)?.join(', ') ?? needed;
      const line = describe(symbol, declaration).replace(/^(export )?(declare )?/, '  ');
      lines.set(entries, [...(lines.get(entries) ?? []), line]);
    }
  }
  const sections = [...lines].map(([entries, own]) => `${entries}\n${own.toSorted().join('\n')}`);
  return `${[declarations.commands.join('\n'), ...sections.toSorted()].join('\n\n')}\n`;
}
