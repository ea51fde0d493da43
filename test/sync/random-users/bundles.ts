/**
 * Bundles the worker and the page of a random test. Each tab evaluates the page's bundle again, and so has its own
 * instance of the modules that keep a page's state. The other modules exist once, in the worker, which is
 * faster. In a bundle, `import()` also resolves without reading from the disk, which would take real time.
 */
import { fileURLToPath } from 'node:url';
import { build, type Plugin } from 'rolldown';
import { scan } from 'rolldown/experimental';

/** The modules that keep a page's state, or use its globals. */
const stateful = /\/src\/(browser|sync\/|identity\/invite-link|features\/history\/|storage\/indexeddb\/)|\/idb\//;
/** A page has simulated WebRTC or none, and the simulated server never loads the optional packages. */
const neverLoaded = /simple-peer|classic-level|node-datachannel|^ws$/;

const pageOutput = {
  format: 'cjs',
  strict: true,
  codeSplitting: false,
  dynamicImportInCjs: false,
  comments: false,
} as const;

/** Returns the `stateful` modules, and all that import one of them, directly or not. */
async function modulesOfEachPage(input: string): Promise<ReadonlySet<string>> {
  const found = new Set<string>();
  const collect: Plugin = {
    name: 'collect',
    buildEnd() {
      for (const id of this.getModuleIds()) if (stateful.test(id)) found.add(id);
      for (const id of found) {
        const { importers = [], dynamicImporters = [] } = this.getModuleInfo(id) ?? {};
        for (const importer of [...importers, ...dynamicImporters]) found.add(importer);
      }
    },
  };
  await scan({ input, platform: 'browser', external: neverLoaded, plugins: [collect] });
  return found;
}

/** @param folder has `page.ts` and `worker.ts` */
export async function bundle(folder: URL): Promise<{ readonly worker: string; readonly page: string }> {
  const pathOf = (file: string): string => fileURLToPath(new URL(file, folder));
  const ofEachPage = await modulesOfEachPage(pathOf('./page.ts'));
  const shared = new Set<string>();
  const leaveShared: Plugin = {
    name: 'leave-shared',
    async resolveId(source, importer) {
      const found = await this.resolve(source, importer);
      if (found === null || ofEachPage.has(found.id)) return found;
      shared.add(found.id);
      return { id: found.id, external: 'absolute' };
    },
  };
  const page = await build({
    input: pathOf('./page.ts'),
    platform: 'browser',
    plugins: [leaveShared],
    external: neverLoaded,
    logLevel: 'silent',
    write: false,
    output: pageOutput,
  });

  const paths = [...shared].map((path) => JSON.stringify(path));
  const entry = [
    `import { serveSeeds } from ${JSON.stringify(pathOf('./worker.ts'))};`,
    ...paths.map((path, i) => `import * as shared${i} from ${path};`),
    `serveSeeds(new Map([${paths.map((path, i) => `[${path}, shared${i}]`).join()}]));`,
  ].join('\n');
  const addEntry: Plugin = {
    name: 'add-entry',
    resolveId: (source) => (source === 'entry' ? source : null),
    load: (id) => (id === 'entry' ? entry : null),
  };
  const worker = await build({
    input: 'entry',
    platform: 'node',
    plugins: [addEntry],
    external: neverLoaded,
    logLevel: 'silent',
    write: false,
    output: { codeSplitting: false, comments: false },
  });
  return { worker: worker.output[0].code, page: page.output[0].code };
}

/** Bundles the main entry point of a released package, of which each tab evaluates all modules. */
export async function bundleReleased(input: string, plugins: Plugin[] = []): Promise<string> {
  const { output } = await build({
    input,
    plugins,
    platform: 'browser',
    external: neverLoaded,
    logLevel: 'silent',
    write: false,
    output: pageOutput,
  });
  return output[0].code;
}
