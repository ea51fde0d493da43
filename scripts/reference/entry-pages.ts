/** Generates a page for each entry point of both packages, with the declarations and doc comments of its exports. */
import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { type Declarations, type Export, exportsOf, opaqueTypes, placeOf } from '../api/declarations.ts';
import { markdownOf, parseComment } from './doc-comment.ts';
import { describe, listItem, signatureOf } from './signatures.ts';

/** The path of an entry's page. */
export const pageOf = (entry: string): string => `docs/reference/${entry.replace('/', '-')}.md`;

const chapters = ['Calls and classes', 'Types', 'Types inside these'] as const;

/** `Group` has a page of its own, with a heading for each member, so that guides can link to `group.propose`. */
const groupEntry = 'group';

/** The unions whose members a table in the manual describes. */
const tables: Readonly<Record<string, string>> = {
  RaftErrorCode: 'docs/errors.md#all-error-codes',
  Cause: 'docs/guides/connection-status.md#causes',
};

/** An item of the reference that has its own heading. */
interface Section {
  readonly name: string;
  /** The entry whose page describes it. */
  readonly entry: string;
  readonly chapter: (typeof chapters)[number];
  /** The whole declarations, or the constructors of a type whose members follow. */
  readonly heads: readonly ts.Node[];
  readonly members: readonly ts.Symbol[];
  /** The types whose members it has too, each with the names that it omits. */
  readonly bases: ReadonlyMap<ts.Symbol, readonly string[]>;
}

const declarationsOf = (symbol: ts.Symbol): readonly ts.Declaration[] => symbol.declarations ?? [];

const isPrivate = (member: ts.Symbol): boolean =>
  /^(private |protected |#)/.test(declarationsOf(member)[0]?.getText() ?? '');

/** A branded string has a property too, but only as a type. */
const isObject = (type: ts.Type): boolean =>
  type.isIntersection() ? type.types.every(isObject) : (type.flags & ts.TypeFlags.Object) !== 0;

class Reference {
  readonly #checker: ts.TypeChecker;
  /** Where the declarations of the library are; those of the browser and of Node are elsewhere. */
  readonly #place: string;
  readonly #entries: ReadonlyMap<string, ReadonlyMap<string, Export>>;
  readonly #sections = new Map<ts.Symbol, Section>();
  readonly #addresses = new Map<ts.Symbol, string>();

  /** The first entry point that exports a name documents it, and the others link there. */
  constructor(program: ts.Program, declarations: Declarations) {
    this.#checker = program.getTypeChecker();
    this.#place = placeOf(declarations);
    this.#entries = new Map(
      Object.entries(declarations.entries)
        // The bundle only repeats other entry points.
        .toSorted(([a], [b]) => Number(a === 'flotilla/browser') - Number(b === 'flotilla/browser'))
        .map(([entry, path]) => [entry, exportsOf(program, placeOf(declarations, path))]),
    );
    for (const [entry, exported] of this.#entries) {
      for (const [name, { symbol, isValue }] of exported) {
        this.#add(symbol, name, entry, isValue ? 'Calls and classes' : 'Types');
      }
    }
    // Iterating over a `Map` also visits the items added during the loop.
    for (const { entry, heads, members, bases } of this.#sections.values()) {
      for (const type of [...this.#typesIn([...heads, ...members.flatMap(declarationsOf)]), ...bases.keys()]) {
        this.#add(type, type.name, entry, 'Types inside these');
      }
    }
    for (const entry of this.#entries.keys()) this.#assignAddresses(entry);
  }

  /** Returns the chapters of an entry's page. */
  chaptersOf(entry: string): string[] {
    const page = pageOf(entry);
    const byChapter = Map.groupBy(this.#sectionsOf(entry), ([, { chapter }]) => chapter);
    const own = [...byChapter].flatMap(([chapter, sections]) => [
      `## ${chapter}`,
      ...sections.flatMap((each) => this.#describe(...each)),
    ]);
    const elsewhere = [...(this.#entries.get(entry) ?? [])]
      .filter(([, { symbol }]) => this.#sections.get(symbol)?.entry !== entry)
      .map(([name, { symbol }]) => `- ${this.#link(symbol, name)}`);
    const others = elsewhere.length === 0 ? [] : ['## Also exported here', elsewhere.join('\n')];
    return [...own, ...others].map((text) => markdownOf(text, page));
  }

  /** Returns the sections of the page of `Group`. */
  groupMembers(): string[] {
    const [, group] = this.#sectionsOf('flotilla').find(([, { name }]) => name === 'Group') ?? [];
    return (group?.members ?? [])
      .map((member) => ({ member, name: ts.getNameOfDeclaration(declarationsOf(member)[0])?.getText() ?? '' }))
      .toSorted((a, b) => a.name.localeCompare(b.name, 'en'))
      .flatMap(({ member, name }) => [
        `## group${name.startsWith('[') ? '' : '.'}${name}`,
        ...declarationsOf(member).flatMap((node) => this.#paragraphs(node)),
      ])
      .map((text) => markdownOf(text, pageOf(groupEntry)));
  }

  #sectionsOf(entry: string): [ts.Symbol, Section][] {
    const rank = ({ chapter }: Section): number => chapters.indexOf(chapter);
    return [...this.#sections]
      .filter(([, section]) => section.entry === entry)
      .toSorted(([, a], [, b]) => rank(a) - rank(b) || a.name.localeCompare(b.name, 'en'));
  }

  /** GitHub and the site derive an anchor from a heading in lower case, and number the repeated ones. */
  #assignAddresses(entry: string): void {
    const uses = new Map([[entry.replace('/', ''), 1]]);
    for (const [symbol, { name }] of this.#sectionsOf(entry)) {
      const anchor = name.toLowerCase();
      const earlier = uses.get(anchor) ?? 0;
      uses.set(anchor, earlier + 1);
      this.#addresses.set(symbol, `${pageOf(entry)}#${anchor}${earlier === 0 ? '' : `-${earlier}`}`);
    }
  }

  #link(symbol: ts.Symbol, text = symbol.name): string {
    return `[${text}](${this.#addresses.get(symbol)})`;
  }

  #isOurs(symbol: ts.Symbol): boolean {
    return declarationsOf(symbol)[0]?.getSourceFile().fileName.startsWith(this.#place) === true;
  }

  #add(symbol: ts.Symbol, name: string, entry: string, chapter: Section['chapter']): void {
    if (this.#sections.has(symbol)) return;
    const type = this.#checker.getDeclaredTypeOfSymbol(symbol);
    const isOptional = (member: ts.Symbol): number => member.flags & ts.SymbolFlags.Optional;
    const all = (isObject(type) ? type.getProperties() : [])
      .filter((member) => this.#isOurs(member) && !isPrivate(member) && !opaqueTypes.has(name))
      .toSorted((a, b) => isOptional(a) - isOptional(b)); // required members first
    const constructors = declarationsOf(symbol)
      .flatMap((each) => (chapter === 'Calls and classes' && ts.isClassDeclaration(each) ? [...each.members] : []))
      .filter(ts.isConstructorDeclaration)
      .filter((each) => !each.getText().startsWith('private '));
    const heads = all.length > 0 || opaqueTypes.has(name) ? constructors : declarationsOf(symbol);
    this.#sections.set(symbol, { name, entry, chapter, heads, ...this.#separateInherited(symbol, all) });
  }

  /** Many calls share their options. A type that has most members of another one links there. */
  #separateInherited(symbol: ts.Symbol, all: readonly ts.Symbol[]): Pick<Section, 'members' | 'bases'> {
    const ownerOf = (member: ts.Symbol): ts.Symbol => {
      const parent = declarationsOf(member)[0]?.parent;
      if (parent === undefined || !(ts.isInterfaceDeclaration(parent) || ts.isClassDeclaration(parent))) return symbol;
      return this.#checker.getSymbolAtLocation(parent.name ?? parent) ?? symbol;
    };
    const bases = new Map<ts.Symbol, readonly string[]>();
    const names = new Set(all.map(({ name }) => name));
    for (const [owner, inherited] of Map.groupBy(all, ownerOf)) {
      const offered = this.#checker.getDeclaredTypeOfSymbol(owner).getProperties();
      const omitted = offered.filter((member) => !names.has(member.name) && !isPrivate(member)).map(({ name }) => name);
      if (owner !== symbol && symbol.name !== 'Group' && inherited.length > omitted.length + 2)
        bases.set(owner, omitted);
    }
    return { members: all.filter((member) => !bases.has(ownerOf(member))), bases };
  }

  /** Returns the library's types that the declarations name. */
  #typesIn(nodes: readonly ts.Node[]): Set<ts.Symbol> {
    const types = new Set<ts.Symbol>();
    const walk = (node: ts.Node): void => {
      const isUse = ts.isIdentifier(node) && ts.getNameOfDeclaration(node.parent as ts.Declaration) !== node;
      const named = isUse ? this.#checker.getSymbolAtLocation(node) : undefined;
      const found = named && (named.flags & ts.SymbolFlags.Alias) !== 0 ? this.#checker.getAliasedSymbol(named) : named;
      const isType = found && (found.flags & (ts.SymbolFlags.Type & ~ts.SymbolFlags.TypeParameter)) !== 0;
      if (isType && this.#isOurs(found)) types.add(found);
      ts.forEachChild(node, walk);
    };
    nodes.forEach(walk);
    return types;
  }

  /** Returns a declaration with links to its types, and then its comment. */
  #paragraphs(node: ts.Node, isOptional?: boolean): string[] {
    const links = [...this.#typesIn([node])].map((type) => this.#link(type));
    return [signatureOf(node, isOptional) + (links.length === 0 ? '' : ` (${links.join(', ')})`), ...describe(node)];
  }

  #describe(symbol: ts.Symbol, { name, entry, heads, members, bases }: Section): string[] {
    const declarations = declarationsOf(symbol);
    const about = declarations.filter((node) => !heads.includes(node)).flatMap((node) => describe(node, false));
    const table = entry === 'flotilla' ? tables[name] : undefined;
    if (table !== undefined) {
      return [`### ${name}`, ...declarations.flatMap((node) => describe(node, false)), `See [its table](${table}).`];
    }
    if (name === 'Group') return [`### ${name}`, ...about, `See [its members](${pageOf(groupEntry)}).`];
    const inherited = [...bases].map(([base, omitted]) => {
      const exceptions = omitted.map((each) => `\`${each}\``).join(', ');
      return `It has the members of ${this.#link(base)}${exceptions === '' ? '' : `, except ${exceptions}`}.`;
    });
    const items = members.map((member) => {
      const isOptional = (member.flags & ts.SymbolFlags.Optional) !== 0;
      return listItem(declarationsOf(member).flatMap((node) => this.#paragraphs(node, isOptional)));
    });
    // Overloads repeat their comments.
    const signatures = new Set(heads.flatMap((node) => this.#paragraphs(node)));
    return [`### ${name}`, ...about, ...signatures, ...inherited, ...items];
  }
}

/** Returns the paragraphs of each page, by path. */
export function entryPages(program: ts.Program, declarations: Declarations): Map<string, readonly string[]> {
  const reference = new Reference(program, declarations);
  const pages = new Map<string, readonly string[]>();
  for (const [entry, path] of Object.entries(declarations.entries)) {
    const [header = '/** */'] = /^\/\*\*[\s\S]*?\*\//.exec(readFileSync(path.replace('.d.ts', '.ts'), 'utf8')) ?? [];
    const about = markdownOf(parseComment(header).text, pageOf(entry));
    pages.set(pageOf(entry), [`# ${entry}`, about, ...reference.chaptersOf(entry)]);
  }
  return pages.set(pageOf(groupEntry), ['# The members of a group', ...reference.groupMembers()]);
}
