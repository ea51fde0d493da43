/** What the parts of `fastStart` use of Vite's build. */
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface BuiltFile {
  readonly fileName: string;
  readonly name?: string;
  readonly isEntry?: boolean;
  readonly modules?: object;
  code?: string;
  imports?: string[];
}

export interface RenderedChunk {
  readonly name: string;
  readonly fileName: string;
  readonly isEntry: boolean;
  readonly modules: Readonly<Record<string, { readonly code: string | null }>>;
}

/** Returns the string literal by which one chunk imports another. */
export function importPath(importer: RenderedChunk, { fileName }: RenderedChunk): string {
  const path = posix.relative(posix.dirname(importer.fileName), fileName);
  return JSON.stringify(path.startsWith('../') ? path : `./${path}`);
}

export type Bundle = Readonly<Record<string, BuiltFile>>;

export interface BuildContext {
  readonly meta: { readonly rolldownVersion?: string; readonly viteVersion?: string };
  emitFile(file: object): string;
  getFileName(reference: string): string;
}

export interface BuildConfig {
  readonly root: string;
  readonly logger: { warnOnce(message: string): void };
}

/** The fields that limit a plugin to the build of a page. */
export const forPageBuild: object = {
  apply: (_: unknown, run: { readonly command: string; readonly isSsrBuild?: boolean }) =>
    run.command === 'build' && run.isSsrBuild !== true,
  applyToEnvironment: ({ config }: { readonly config: { readonly consumer: string } }) => config.consumer === 'client',
};

export const withSlashes = (path: string): string => path.replaceAll('\\', '/');

/** A linked copy of the library is outside `node_modules`, and its folder can have any name. */
const ownFolder = /^.*\/dist\/lib\//.exec(withSlashes(fileURLToPath(import.meta.url)))?.[0];

export function isLibrary(id: string): boolean {
  const path = withSlashes(id);
  return path.includes('/flotilla/dist/lib/') || (ownFolder !== undefined && path.startsWith(ownFolder));
}
