/**
 * Makes Node resolve `flotilla` and its other entries to the sources, in the modules that load after this one. Node
 * ignores the `paths` of `tsconfig.json`, and would load the last build.
 */
import { registerHooks } from 'node:module';
import config from '../../tsconfig.json' with { type: 'json' };

const paths = new Map(Object.entries(config.compilerOptions.paths));

registerHooks({
  resolve(specifier, context, nextResolve) {
    const [path] = paths.get(specifier) ?? [];
    return nextResolve(path === undefined ? specifier : new URL(`../../${path}`, import.meta.url).href, context);
  },
});
