/** Builds the starter with React Compiler. */
import { transformAsync } from '@babel/core';
import { normalizePath, type Plugin } from 'vite';
import { at } from '../scripts/shared/pages.ts';

export const folder: string = normalizePath(at('examples/board/src'));

/** Compiles the modules in the starter's folder, and adds the name of each compiled function to `compiled`. */
export function reactCompiler(compiled: Set<string>): Plugin {
  const logEvent = (_file: string, { kind, fnName }: { kind: string; fnName: string }): void => {
    if (kind === 'CompileSuccess') compiled.add(fnName);
  };
  return {
    name: 'react-compiler',
    enforce: 'pre',
    async transform(code, filename) {
      if (!filename.startsWith(folder) || !/\.tsx?$/.test(filename)) return null;
      const result = await transformAsync(code, {
        filename,
        configFile: false,
        parserOpts: { plugins: filename.endsWith('x') ? ['typescript', 'jsx'] : ['typescript'] },
        plugins: [['babel-plugin-react-compiler', { logger: { logEvent } }]],
      });
      return result?.code;
    },
  };
}
