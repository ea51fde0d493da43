/** What the parts of `fastStart` use of Vite's build. */

export interface BuiltFile {
  readonly fileName: string;
  code?: string;
}

export type Bundle = Readonly<Record<string, BuiltFile>>;

export interface BuildContext {
  readonly meta: { readonly rolldownVersion?: string };
  emitFile(file: object): string;
  getFileName(reference: string): string;
}

export interface BuildConfig {
  readonly logger: { warnOnce(message: string): void };
}

/** The fields that limit a plugin to the build of a page. */
export const forPageBuild: object = {
  apply: (_: unknown, run: { readonly command: string; readonly isSsrBuild?: boolean }) =>
    run.command === 'build' && run.isSsrBuild !== true,
  applyToEnvironment: ({ config }: { readonly config: { readonly consumer: string } }) => config.consumer === 'client',
};
