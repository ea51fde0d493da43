/**
 * Generates the API reference: the exports of each entry point of both packages with their doc comments, and each
 * command's `--help` output.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import ts from 'typescript';
import { commandHelp, currentDeclarations, type Export, exportsOf, placeOf, programOf } from '../api/declarations.ts';

/** Escapes text for HTML, including double braces, which Vue would interpolate. */
const escape = (text: string): string =>
  text.replaceAll(/[&<>{]/g, (letter) => `&#${letter.codePointAt(0)};`).replaceAll(/\s+/g, ' ');

/** A doc comment is Markdown, in which angle brackets of types must not be parsed as HTML tags. */
const escapeComment = (text: string): string =>
  text.replaceAll(/(`[^`]*`)|[<{]/g, (found, code?: string) => code ?? `&#${found.codePointAt(0)};`);

const textOf = (parts: ts.SymbolDisplayPart[] | undefined): string => escapeComment(ts.displayPartsToString(parts));

const capitalize = (word: string): string => word.replace(/^./, (letter) => letter.toUpperCase());

/** The name of an entry's page. */
const fileOf = (entry: string): string => entry.replace('/', '-');

/** An item of the reference that has its own heading. */
interface Section {
  readonly name: string;
  /** The entry whose page describes it. */
  readonly page: string;
  readonly id: string;
  readonly chapter: 'Calls and classes' | 'Types' | 'Types inside these';
  /** What to write under the heading: whole declarations, or the head of a type whose members follow. */
  readonly heads: readonly string[];
  readonly members: readonly ts.Symbol[];
  /** The library's types that all this names. */
  readonly types: ReadonlySet<ts.Symbol>;
}

class Reference {
  readonly #checker: ts.TypeChecker;
  /** Where the declarations of the library are; those of the browser and of Node are elsewhere. */
  readonly #place: string;
  readonly #sections = new Map<ts.Symbol, Section>();

  constructor(checker: ts.TypeChecker, place: string) {
    this.#checker = checker;
    this.#place = place;
  }

  /**
   * Returns the text of each page. The first entry point that exports a name documents it, and the others link there.
   * @param entries the exports of each entry point, by its name
   */
  write(entries: ReadonlyMap<string, ReadonlyMap<string, Export>>): Map<string, string> {
    for (const [page, exported] of entries) {
      for (const [name, { symbol, isValue }] of exported) {
        if (this.#sections.has(symbol)) continue;
        this.#add(symbol, name, page, isValue ? 'Calls and classes' : 'Types');
      }
    }
    // Iterating over a `Map` also visits the items added during the loop.
    for (const { page, types } of this.#sections.values()) {
      for (const type of types) if (!this.#sections.has(type)) this.#add(type, type.name, page, 'Types inside these');
    }
    const texts = [...entries].map(([page, exported]) => {
      const own = [...this.#sections].filter(([, section]) => section.page === page);
      const sorted = own.toSorted(([, a], [, b]) => a.name.localeCompare(b.name));
      const chapters = (['Calls and classes', 'Types', 'Types inside these'] as const).map((chapter) => {
        const texts = sorted
          .filter(([, section]) => section.chapter === chapter)
          .map((each) => this.#describe(...each));
        return texts.length === 0 ? '' : `## ${chapter}\n\n${texts.join('\n')}\n`;
      });
      const elsewhere = [...exported].flatMap(([name, { symbol }]) => {
        const section = this.#sections.get(symbol);
        return section === undefined || section.page === page ? [] : [this.#link(section, name, page)];
      });
      const others = elsewhere.length === 0 ? '' : `## Also exported here\n\n${elsewhere.join(', ')}\n`;
      return [page, `${chapters.join('')}${others}`] as const;
    });
    return new Map(texts);
  }

  #add(symbol: ts.Symbol, name: string, page: string, chapter: Section['chapter']): void {
    this.#sections.set(symbol, this.#read(symbol, name, page, chapter));
  }

  #link({ id, page }: Section, text: string, from: string): string {
    return `<a href="${page === from ? '' : `./${fileOf(page)}.html`}#${id}">${text}</a>`;
  }

  #isOurs({ declarations }: ts.Symbol): boolean {
    return declarations?.[0]?.getSourceFile().fileName.startsWith(this.#place) === true;
  }

  #read(symbol: ts.Symbol, name: string, page: string, chapter: Section['chapter']): Section {
    const declarations = symbol.declarations ?? [];
    const type = this.#checker.getDeclaredTypeOfSymbol(symbol);
    const isOptional = (member: ts.Symbol): number => member.flags & ts.SymbolFlags.Optional;
    const members = (type.isUnion() ? [] : this.#checker.getPropertiesOfType(type))
      .filter((member) => this.#isOurs(member) && !/^(private |#)/.test(member.declarations?.[0]?.getText() ?? ''))
      .toSorted((a, b) => isOptional(a) - isOptional(b)); // required members first
    const constructors = declarations
      .flatMap((each) => (chapter === 'Calls and classes' && ts.isClassDeclaration(each) ? [...each.members] : []))
      .filter(ts.isConstructorDeclaration);
    const shown = members.length > 0 ? constructors : declarations;
    const types = new Set<ts.Symbol>();
    const walk = (node: ts.Node): void => {
      const named = ts.isIdentifier(node) ? this.#checker.getSymbolAtLocation(node) : undefined;
      const found = named && (named.flags & ts.SymbolFlags.Alias) !== 0 ? this.#checker.getAliasedSymbol(named) : named;
      const isType = found && (found.flags & (ts.SymbolFlags.Type & ~ts.SymbolFlags.TypeParameter)) !== 0;
      if (isType && found !== symbol && this.#isOurs(found)) types.add(found);
      ts.forEachChild(node, walk);
    };
    for (const node of [...shown, ...members.flatMap((member) => member.declarations ?? [])]) walk(node);
    const heads = shown.map((node) =>
      (ts.isVariableDeclaration(node) ? node.parent.parent : node)
        .getText()
        .replace(/^(export |declare |function )*/, '')
        .replace(/^constructor/, `new ${name}`),
    );
    const others = [...this.#sections.values()].filter((each) => each.page === page && each.name === name).length;
    return { name, page, id: others === 0 ? name : `${name}-${others + 1}`, chapter, heads, members, types };
  }

  /** Renders code with type names as links. */
  #code(text: string, { types, page }: Section): string {
    const linked = escape(text.replace(/;$/, '').replaceAll(/,(?=\s*})/g, '')).replaceAll(/\b[A-Z]\w+/g, (name) => {
      const type = [...types].find((each) => each.name === name);
      const section = type && this.#sections.get(type);
      return section === undefined ? name : this.#link(section, name, page);
    });
    return `<code>${linked}</code>`;
  }

  #comment(symbol: ts.Symbol): string {
    const tags = symbol.getJsDocTags(this.#checker).map(({ name, text }) => {
      const [first = '', ...rest] = textOf(text).split(' ');
      return name === 'param' ? `\`${first}\`: ${rest.join(' ')}` : `**${capitalize(name)}** ${textOf(text)}`;
    });
    return [textOf(symbol.getDocumentationComment(this.#checker)), ...tags].join('\n\n').trim();
  }

  #describe(symbol: ts.Symbol, section: Section): string {
    const members = section.members.map((member) => {
      const mark = (member.flags & ts.SymbolFlags.Optional) !== 0 ? '?' : '';
      const codes = (member.declarations ?? []).map((each) =>
        this.#code(
          each
            .getText()
            .replace(/^readonly /, '')
            .replace(/^(\w+)\??:/, `$1${mark}:`),
          section,
        ),
      );
      return `<dt>${codes.join('<br>')}</dt>\n<dd>\n\n${this.#comment(member)}\n\n</dd>`;
    });
    return [
      `### ${section.name} {#${section.id}}`,
      ...section.heads.map((head) => `<p class="declaration">${this.#code(head, section)}</p>`),
      this.#comment(symbol),
      members.length === 0 ? '' : `<dl>\n${members.join('\n')}\n</dl>`,
      '',
    ].join('\n\n');
  }
}

/** Writes the pages into the `reference` subfolder of the given folder. */
export async function writeReference(folder: string): Promise<void> {
  const [declarations, commands] = await Promise.all([currentDeclarations({ keepsComments: true }), commandHelp()]);
  const program = programOf([declarations]);
  const reference = new Reference(program.getTypeChecker(), placeOf(declarations));
  const entries = Object.entries(declarations.entries).map(
    ([entry, path]) => [entry, exportsOf(program, placeOf(declarations, path))] as const,
  );
  mkdirSync(`${folder}/reference`, { recursive: true });
  for (const [entry, text] of reference.write(new Map(entries))) {
    const source = readFileSync((declarations.entries[entry] ?? '').replace('.d.ts', '.ts'), 'utf8');
    const about =
      /^\/\*\*([\s\S]*?)\*\//
        .exec(source)?.[1]
        ?.replaceAll(/^ \* ?/gm, '')
        .trim() ?? '';
    writeFileSync(`${folder}/reference/${fileOf(entry)}.md`, `# ${entry}\n\n${about}\n\n${text}`);
  }
  const texts = [...commands].map(([name, help]) => `## ${name}\n\n\`\`\`text\n${help}\`\`\`\n`);
  writeFileSync(`${folder}/reference/commands.md`, `# Commands\n\n${texts.join('\n')}`);
}
