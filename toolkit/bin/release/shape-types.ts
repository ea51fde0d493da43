/**
 * TypeScript source that compares the data types of two releases. Each comparison results in a union of paths, such as
 * `'state.columns.review'`. It is written in types, because TypeScript 7 has no programming interface.
 */
export const shapeTypes = `
import type { Table } from 'flotilla';

type Leaf = string | number | boolean | bigint | null | undefined | Date | Uint8Array;

/** The data of a type, without readonly, enums and brands, which differ between two copies of one source. */
export type Plain<T> = unknown extends T ? any
  : T extends string ? (keyof T extends keyof string ? \`\${T}\` : string)
  : T extends number ? (keyof T extends keyof number ? T : number)
  : T extends Leaf ? T
  : T extends Table<infer Key, infer Value> ? { '[key]': Plain<Key>; '[]': Plain<Value> }
  : T extends readonly (infer Item)[] ? (number extends T['length'] ? Plain<Item>[] : Fields<T>)
  : Fields<T>;
type Fields<T> = { -readonly [K in keyof T]: Plain<T[K]> };

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
type Key<T> = keyof T & (string | number);
type Join<Path extends string, K extends string | number> =
  string extends K ? \`\${Path}[]\` : number extends K ? \`\${Path}[]\` : K extends \`[\${string}\` ? \`\${Path}\${K}\` : \`\${Path}.\${K}\`;
type Items<T> = T extends (infer Item)[] ? Item : never;
type OrElse<T, Other> = [T] extends [never] ? Other : T;

/** Ends the descent into a recursive type. */
type Visited<T, Seen extends unknown[]> =
  Seen['length'] extends 16 ? true : true extends { [I in keyof Seen]: Same<T, Seen[I]> }[number] ? true : false;

/** The members of the union B that can stand for the object A: an intersection of conflicting tags is never. */
type Counterpart<A, B> = B extends Leaf | unknown[] ? never : [A & B] extends [never] ? never : B;
type Tags<A, Path extends string> = {
  [K in Key<A>]-?: string extends A[K] ? never : A[K] extends string ? \`\${Join<Path, K>} = '\${A[K]}'\` : never;
}[Key<A>];

/** Where a value of A is no value of B. */
export type Unfit<A, B, Path extends string, Seen extends unknown[] = []> =
  [A] extends [B] ? never : Visited<A, Seen> extends true ? never : OrElse<UnfitMember<A, B, Path, [...Seen, A]>, Seen extends [] ? Path : never>;
type UnfitMember<A, B, Path extends string, Seen extends unknown[]> =
  A extends B ? never
  : A extends Leaf ? (string extends A ? Path : A extends string ? \`\${Path} = '\${A}'\` : Path)
  : A extends unknown[] ? ([Items<B>] extends [never] ? Path : Unfit<Items<A>, Items<B>, \`\${Path}[]\`, Seen>)
  : [Counterpart<A, B>] extends [never] ? OrElse<Tags<A, Path>, Path>
  : UnfitFields<A, Counterpart<A, B>, Path, Seen>;
type UnfitFields<A, B, Path extends string, Seen extends unknown[]> = B extends unknown ? {
  [K in Key<B>]-?: K extends keyof A ? Unfit<A[K], B[K], Join<Path, K>, Seen>
    : string extends K ? Unfit<A[keyof A], B[K], Join<Path, K>, Seen>
    : {} extends Pick<B, K> ? never : Join<Path, K>;
}[Key<B>] : never;

/** The fields of A, also optional ones, for which B has no place. */
export type Dropped<A, B, Path extends string, Seen extends unknown[] = []> =
  Same<A, B> extends true ? never : 0 extends 1 & (A | B) ? never : Visited<A, Seen> extends true ? never
  : DroppedMember<A, B, Path, [...Seen, A]>;
type DroppedMember<A, B, Path extends string, Seen extends unknown[]> =
  A extends Leaf ? never
  : A extends unknown[] ? ([Items<B>] extends [never] ? never : Dropped<Items<A>, Items<B>, \`\${Path}[]\`, Seen>)
  : [Counterpart<A, B>] extends [never] ? never
  : { [K in Key<A>]-?: [Field<Counterpart<A, B>, K>] extends [never] ? ([A[K]] extends [undefined] ? never : Join<Path, K>)
      : Dropped<A[K], Field<Counterpart<A, B>, K>, Join<Path, K>, Seen> }[Key<A>];
type Field<B, K> = B extends unknown ? (K extends keyof B ? B[K] : never) : never;

/** Where B allows data that A does not describe. */
export type Grown<A, B, Path extends string> = Unfit<B, A, Path> | Dropped<B, A, Path>;

/** Where T is any, unknown or an object without fields, so that nothing can be compared. */
export type Untyped<T, Path extends string, Seen extends unknown[] = []> =
  unknown extends T ? Path : Visited<T, Seen> extends true ? never : UntypedMember<T, Path, [...Seen, T]>;
type UntypedMember<T, Path extends string, Seen extends unknown[]> =
  T extends Leaf ? never
  : T extends unknown[] ? Untyped<Items<T>, \`\${Path}[]\`, Seen>
  : [keyof T] extends [never] ? Path
  : { [K in Key<T>]-?: Untyped<T[K], Join<Path, K>, Seen> }[Key<T>];

/** Where A and B differ, or may differ. */
export type Doubts<A, B, Path extends string> = Grown<A, B, Path> | Grown<B, A, Path> | Untyped<A, Path> | Untyped<B, Path>;

export type StateOf<Machine> = Machine extends { readonly initial: infer State } ? Plain<State> : never;
export type CommandOf<Machine> = Machine extends { validate(command: unknown): infer Command } ? Plain<Command> : never;

/** What a machine accepts: with a schema, a command may omit the fields that have defaults. */
export type AcceptedBy<Machine, Schema> =
  Schema extends { readonly '~standard': { readonly types?: { readonly input: infer In; readonly output: infer Out } } }
    ? unknown extends In ? CommandOf<Machine>
      : Same<Plain<Out>, CommandOf<Machine>> extends true ? Plain<In> | CommandOf<Machine> : CommandOf<Machine>
    : CommandOf<Machine>;

/** The result of a conversion that a module exports, or else what it would be given. */
export type Converted<Module, Name extends string, Old> =
  Module extends Record<Name, (...given: never) => infer Result> ? Plain<Exclude<Result, undefined>> : Old;
`;
