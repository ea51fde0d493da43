import { compileFunction } from 'node:vm';
import type * as page from './page.ts';

export type PageScript = typeof page;

/** The CommonJS bundle of `page.ts`. V8 compiles it once, and each tab runs it with its own globals. */
export class PageBundle {
  readonly #source: string;
  readonly #shared: ReadonlyMap<string, object>;
  #compiled: ReturnType<typeof compileFunction> | undefined;

  constructor(source: string, shared: ReadonlyMap<string, object>) {
    this.#source = source;

    this.#shared = shared;
  }

  /** @param globals must have the same names in each call */
  load(globals: object): PageScript {
    const scope = { ...globals, exports: {}, require: (path: string) => this.#shared.get(path) };
    this.#compiled ??= compileFunction(this.#source, Object.keys(scope), { filename: 'page.js' });
    Reflect.apply(this.#compiled, undefined, Object.values(scope));
    return scope.exports as PageScript;
  }
}
