/**
 * Finds breaking changes between a release and the current code. Assignability alone is not enough: removing an
 * error code breaks the programs that name it, whereas the compiler accepts the narrower type.
 */
import ts from 'typescript';
import { type Declarations, exportsOf, opaqueTypes, placeOf } from './declarations.ts';

/** The direction of a value. `taken`: users pass it to the library. `returned`: the library passes it to users. */
type Direction = 'taken' | 'returned';

const flipped = { taken: 'returned', returned: 'taken' } as const;

const isWritable = ({ declarations = [] }: ts.Symbol): boolean =>
  declarations.some(
    (declaration) =>
      ts.isSetAccessor(declaration) ||
      (ts.isPropertyDeclaration(declaration) &&
        (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Readonly) === 0),
  );

export interface Break {
  /** What has changed: an entry point, a command line, an export or `Type.member`, and a string that it has lost. */
  readonly names: readonly string[];
  readonly text: string;
}

/** A problem starts with its place, such as `open(options).name`. Its name is that place without calls and indexes. */
function namesIn(problem: string): readonly string[] {
  const place = problem.replace(/:? .*/s, '').replaceAll(/\(.*?\)|\[\]/g, '');
  const lostString = /: "(.*)" is gone$/.exec(problem)?.[1];
  return lostString === undefined ? [place] : [place, lostString];
}

/** Returns the named type that declares a property, so that all types which inherit it report one problem. */
function declaringTypeOf({ declarations }: ts.Symbol): string | undefined {
  let node = declarations?.[0]?.parent;
  while (node && (ts.isTypeLiteralNode(node) || ts.isIntersectionTypeNode(node))) node = node.parent;
  const isNamed = (owner: ts.Node) =>
    ts.isInterfaceDeclaration(owner) || ts.isClassDeclaration(owner) || ts.isTypeAliasDeclaration(owner);
  return node && isNamed(node) ? node.name?.text : undefined;
}

/**
 * @param program a TypeScript program that contains both the released and the current declarations
 * @param listed a break is accepted, and omitted, if all its names are among these
 */
export function findBreaks(
  program: ts.Program,
  before: Declarations,
  now: Declarations,
  listed: ReadonlySet<string> = new Set(),
): Break[] {
  const isUnlisted = (problem: string): boolean => !namesIn(problem).every((name) => listed.has(name));
  const checker = program.getTypeChecker();
  const ours = [placeOf(before), placeOf(now)];

  /** Some types have none, whatever their declaration says. */
  const symbolOf = (type: ts.Type): ts.Symbol | undefined => type.aliasSymbol ?? type.symbol;
  /** Whether the declaration belongs to the platform or to a dependency. */
  const isForeign = (symbol: ts.Symbol | undefined): boolean =>
    symbol?.declarations?.every(
      (declaration) => !ours.some((folder) => declaration.getSourceFile().fileName.startsWith(folder)),
    ) === true;
  const write = (type: ts.Type): string =>
    checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation | ts.TypeFormatFlags.InTypeAlias);
  const isOptional = (symbol: ts.Symbol): boolean => (symbol.flags & ts.SymbolFlags.Optional) !== 0;
  const membersOf = (type: ts.Type): readonly ts.Type[] => (type.isUnion() ? type.types : [type]);
  const has = (type: ts.Type, flags: number): boolean => (type.flags & flags) !== 0;
  const nameOf = (type: ts.Type): string | undefined => {
    const symbol = symbolOf(type);
    return isForeign(symbol) || symbol?.name.startsWith('__') === true ? undefined : symbol?.name;
  };

  /**
   * Looks up a property by its escaped name, which `getProperty` does not accept. Symbols such as `Symbol.iterator`
   * need this.
   */
  const propertyOf = (type: ts.Type, { escapedName }: ts.Symbol): ts.Symbol | undefined =>
    type.getProperties().find((property) => property.escapedName === escapedName);
  /** Picks the most similar of several candidate replacements. */
  const closest = (results: readonly (readonly string[])[]): readonly string[] | undefined =>
    results.toSorted((one, other) => one.length - other.length)[0];

  /** Returns whether two union members have the same discriminants: the properties with literal values. */
  const isSameKind = (left: ts.Type, right: ts.Type): boolean =>
    left.getProperties().every((property) => {
      const [type, other] = [property, right.getProperty(property.name)].map(
        (each) => each && checker.getTypeOfSymbol(each),
      );
      return !type?.isStringLiteral() || !other?.isStringLiteral() || type.value === other.value;
    });

  const found = new Map<string, readonly string[]>();
  /** How the functions of the library use each named type. */
  const uses = new Map<ts.Symbol, Set<Direction>>();
  const ids = new Map<ts.Type, number>();
  const idOf = (type: ts.Type): number => {
    const id = ids.get(type) ?? ids.size;
    ids.set(type, id);
    return id;
  };

  function compare(old: ts.Type, today: ts.Type, direction: Direction, where: string): readonly string[] {
    const pair = `${idOf(old)} ${idOf(today)} ${direction}`;
    const known = found.get(pair);
    if (known !== undefined) return known;
    const symbol = symbolOf(old);
    if (symbol !== undefined && !isForeign(symbol)) uses.set(symbol, new Set([direction, ...(uses.get(symbol) ?? [])]));
    // Assume that a recursive reference is compatible, and check the rest of the type.
    found.set(pair, []);
    const problems = [...new Set(compareAnew(old, today, direction, nameOf(old) ?? where))];
    found.set(pair, problems);
    return problems;
  }

  function compareAnew(old: ts.Type, today: ts.Type, direction: Direction, where: string): readonly string[] {
    const changed = (): string[] => [`${where} was ${write(old)}, and is ${write(today)}`];
    if (opaqueTypes.has(nameOf(old) ?? '')) return [];
    if (old === today || has(old, ts.TypeFlags.Any) || has(today, ts.TypeFlags.Any)) return [];
    if (direction === 'returned' && has(old, ts.TypeFlags.Unknown | ts.TypeFlags.Void)) return [];
    if (direction === 'taken' && has(today, ts.TypeFlags.Unknown)) return [];
    if (old.isUnion() || today.isUnion()) return compareUnions(membersOf(old), membersOf(today), direction, where);
    if (old.isTypeParameter() && today.isTypeParameter()) return orderOf(old) === orderOf(today) ? [] : changed();
    if (has(old, ts.TypeFlags.Instantiable) || has(today, ts.TypeFlags.Instantiable)) {
      return write(old) === write(today) ? [] : changed();
    }
    // Each build declares its own `unique symbol`, so the two are never assignable.
    if (has(old, ts.TypeFlags.UniqueESSymbol) && has(today, ts.TypeFlags.UniqueESSymbol)) {
      return nameOf(old) === nameOf(today) ? [] : changed();
    }
    const [from, to] = direction === 'taken' ? [old, today] : [today, old];
    if (!has(old, ts.TypeFlags.Object | ts.TypeFlags.Intersection))
      return checker.isTypeAssignableTo(from, to) ? [] : changed();
    if (!has(today, ts.TypeFlags.Object | ts.TypeFlags.Intersection)) return changed();
    const [given, others] = [old, today].map((type) => checker.getTypeArguments(type as ts.TypeReference));
    const compareArguments = (): readonly string[] =>
      (given ?? []).flatMap((argument, at) => {
        const other = others?.[at];
        return other === undefined ? changed() : compare(argument, other, direction, where);
      });
    if (checker.isTupleType(old) || checker.isTupleType(today)) {
      const isSame = checker.isTupleType(old) && checker.isTupleType(today) && given?.length === others?.length;
      return isSame ? compareArguments() : changed();
    }
    if (!isForeign(old.symbol) || (old.symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)) === 0) {
      const [target, heir] = [old, today].map((type) => (type as ts.TypeReference).target);
      // Use the generic type itself, because a type that recurses with different arguments would expand forever.
      const isGeneric =
        target !== undefined && heir !== undefined && target !== old && given?.length === others?.length;
      return isGeneric
        ? [...compare(target, heir, direction, where), ...compareArguments()]
        : compareObjects(old, today, direction, where);
    }
    // A platform, dependency or array type must have the same name, or be assignable.
    if (old.symbol !== today.symbol && !checker.isTypeAssignableTo(from, to)) return changed();
    return compareArguments();
  }

  /** Names of type parameters may change, their order may not. */
  function orderOf(type: ts.Type): number {
    const declaration = symbolOf(type)?.declarations?.[0];
    const list = (declaration?.parent as { readonly typeParameters?: readonly ts.Node[] } | undefined)?.typeParameters;
    return list?.findIndex((each) => each === declaration) ?? -1;
  }

  function compareUnions(
    before: readonly ts.Type[],
    today: readonly ts.Type[],
    direction: Direction,
    where: string,
  ): readonly string[] {
    const isObject = (type: ts.Type): boolean => has(type, ts.TypeFlags.Object | ts.TypeFlags.Intersection);
    const mayFit = (old: ts.Type, other: ts.Type): boolean =>
      isObject(old) === isObject(other) && (!isObject(old) || isSameKind(old, other));
    const fits = (old: ts.Type, other: ts.Type): boolean =>
      mayFit(old, other) && compare(old, other, direction, where).length === 0;
    // A return type may become narrower, but must keep each literal and object variant that a program can name.
    const isNamed = (type: ts.Type): boolean => type.isStringLiteral() || isObject(type);
    const isReturned = direction === 'returned';
    const gone = before.filter((old) => (!isReturned || isNamed(old)) && !today.some((other) => fits(old, other)));
    const added = today.filter((other) => isReturned && !isNamed(other) && !before.some((old) => fits(old, other)));
    return [
      ...gone.flatMap((old) => {
        const heirs = isObject(old) ? today.filter((other) => mayFit(old, other)) : [];
        const problems = closest(heirs.map((heir) => compare(old, heir, direction, where)));
        return problems ?? [`${where}: ${write(old)} is gone`];
      }),
      ...added.map((other) => `${where} may now be ${write(other)}`),
      // As in `compareObjects`, a listed change must not make another union member seem closer.
    ].filter(isUnlisted);
  }

  /**
   * Whether only the library can create instances: a class with private fields and nothing for subclasses to implement.
   */
  function isMadeByUs({ symbol }: ts.Type): boolean {
    const declaration = (symbol as ts.Symbol | undefined)?.valueDeclaration;
    if (declaration === undefined || !ts.isClassDeclaration(declaration)) return false;
    const isAbstract = (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Abstract) !== 0;
    return !isAbstract && declaration.members.some(({ name }) => name !== undefined && ts.isPrivateIdentifier(name));
  }

  /** Whether this is a concrete method of a class with private fields. Every value of such a class inherits it. */
  function isInherited({ valueDeclaration: method }: ts.Symbol): boolean {
    if (method === undefined || !ts.isMethodDeclaration(method) || !ts.isClassDeclaration(method.parent)) return false;
    const isAbstract = (ts.getCombinedModifierFlags(method) & ts.ModifierFlags.Abstract) !== 0;
    return !isAbstract && method.parent.members.some(({ name }) => name !== undefined && ts.isPrivateIdentifier(name));
  }

  function compareObjects(old: ts.Type, today: ts.Type, direction: Direction, where: string): readonly string[] {
    if (direction === 'taken' && isMadeByUs(old) && isMadeByUs(today)) return [];
    const problems: string[] = [];
    // A listed change of a member is dropped here, or it could make another overload or union member seem closer.
    const report = (problem: string): void => {
      if (isUnlisted(problem)) problems.push(problem);
    };
    for (const property of old.getProperties().filter(isPublic)) {
      const name = `${declaringTypeOf(property) ?? where}.${property.name}`;
      const other = propertyOf(today, property);
      if (other === undefined) {
        report(`${name} is gone`);
      } else if (isOptional(property) !== isOptional(other) && isOptional(property) === (direction === 'taken')) {
        report(`${name} is ${direction === 'taken' ? 'required' : 'optional'} now`);
      } else if (direction === 'returned' && isWritable(property) && !isWritable(other)) {
        report(`${name} is read-only now`);
      } else {
        problems.push(...compare(checker.getTypeOfSymbol(property), checker.getTypeOfSymbol(other), direction, name));
      }
    }
    const required = today.getProperties().filter((property) => isPublic(property) && !isOptional(property));
    // Programs create errors with the constructor, which fills in new fields.
    const isWritten = direction === 'taken' && !(today.isClass() && today.getProperty('stack') !== undefined);
    for (const property of isWritten ? required : []) {
      if (propertyOf(old, property) === undefined && !isInherited(property))
        report(`${declaringTypeOf(property) ?? where}.${property.name} is new and required`);
    }
    for (const kind of [ts.SignatureKind.Call, ts.SignatureKind.Construct]) {
      const signatures = checker.getSignaturesOfType(today, kind);
      for (const signature of checker.getSignaturesOfType(old, kind)) {
        const problemsOfCall = closest(signatures.map((other) => compareCalls(signature, other, direction, where)));
        problems.push(...(problemsOfCall ?? [`${where} cannot be called as before`]));
      }
    }
    for (const { keyType, type } of checker.getIndexInfosOfType(old)) {
      const other = checker.getIndexInfosOfType(today).find((info) => info.keyType === keyType)?.type;
      problems.push(...(other === undefined ? [`${where}[] is gone`] : compare(type, other, direction, `${where}[]`)));
    }
    return problems;
  }

  function compareCalls(
    old: ts.Signature,
    today: ts.Signature,
    direction: Direction,
    where: string,
  ): readonly string[] {
    const problems: string[] = [];
    const typeOf = (parameter: ts.Symbol): ts.Type => checker.getTypeOfSymbol(parameter);
    const others = today.getParameters();
    old.getParameters().forEach((parameter, at) => {
      const other = others[at];
      // A callback must not lose a parameter, because a program may read it.
      if (other === undefined) problems.push(`${where}() lost its parameter ${parameter.name}`);
      else
        problems.push(...compare(typeOf(parameter), typeOf(other), flipped[direction], `${where}(${parameter.name})`));
    });
    for (const parameter of direction === 'returned' ? others.slice(old.getParameters().length) : []) {
      const { valueDeclaration } = parameter;
      const isNeeded =
        valueDeclaration && ts.isParameter(valueDeclaration) && !checker.isOptionalParameter(valueDeclaration);
      if (isNeeded) problems.push(`${where}() now requires ${parameter.name}`);
    }
    const fixed = today.getTypeParameters()?.filter((type) => type.getDefault() === undefined).length ?? 0;
    if (fixed > (old.getTypeParameters()?.length ?? 0)) problems.push(`${where}() has more type parameters`);
    return [...problems, ...compare(old.getReturnType(), today.getReturnType(), direction, `${where}()`)];
  }

  function isPublic(property: ts.Symbol): boolean {
    const declaration = property.valueDeclaration;
    if (isForeign(property)) return false;
    if (declaration === undefined) return property.name !== 'prototype';
    const isPrivate = (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Private) !== 0;
    const name = ts.getNameOfDeclaration(declaration);
    return !isPrivate && !(name !== undefined && ts.isPrivateIdentifier(name));
  }

  const gone = before.commands.filter((line) => !now.commands.includes(line));
  /** Each problem, with the first entry point that has it. */
  const breaks = new Map<string, string>();
  const add = (entry: string, problems: readonly string[]): void => {
    for (const problem of problems.filter(isUnlisted)) if (!breaks.has(problem)) breaks.set(problem, entry);
  };
  const types: (readonly [string, ts.Symbol, ts.Symbol])[] = [];
  for (const [entry, path] of Object.entries(before.entries)) {
    if (now.entries[entry] === undefined) {
      gone.push(entry);
      continue;
    }
    const today = exportsOf(program, placeOf(now, now.entries[entry]));
    for (const [name, { symbol, isValue }] of exportsOf(program, placeOf(before, path))) {
      const other = today.get(name);
      if (other === undefined || (isValue && !other.isValue)) {
        add(entry, [`${name} is gone`]);
        continue;
      }
      if ((symbol.flags & ts.SymbolFlags.Type) !== 0) types.push([entry, symbol, other.symbol]);
      if (!isValue) continue;
      add(entry, compare(checker.getTypeOfSymbol(symbol), checker.getTypeOfSymbol(other.symbol), 'returned', name));
    }
  }
  // Do this after all functions, because they determine whether users write or read a type.
  for (const [entry, symbol, other] of types) {
    const old = checker.getDeclaredTypeOfSymbol(symbol);
    const today = checker.getDeclaredTypeOfSymbol(other);
    for (const use of uses.get(symbol) ?? (['returned'] as const)) add(entry, compare(old, today, use, symbol.name));
  }
  return [
    ...gone.filter((name) => !listed.has(name)).map((name) => ({ names: [name], text: `${name} is gone` })),
    ...[...breaks].map(([problem, entry]) => ({ names: namesIn(problem), text: `${entry}: ${problem}` })),
  ];
}
