/** Bundles `send` and `compression` into the module that imports them. As dependencies, they would add 24 packages. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { build, type Rolldown } from 'vite';

function licenceOf(folder: string): string {
  const name = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
  if (name === undefined) throw new Error(`${folder} has no licence file`);
  return `${folder.replace(/.*node_modules\//, '')}:\n${readFileSync(`${folder}/${name}`, 'utf8').trim()}`;
}

/** @param module the compiled `file-response.js`, which is overwritten */
export async function bundleFileServer(module: string): Promise<void> {
  const { output } = (await build({
    configFile: false,
    logLevel: 'warn',
    ssr: { noExternal: true },
    build: { ssr: module, write: false, target: 'node20', minify: false },
  })) as Rolldown.RolldownOutput;
  const [{ code, moduleIds }] = output;
  const packages = new Set(moduleIds.flatMap((id) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []));
  writeFileSync(module, `${code}\n/*!\nThis file contains\n\n${[...packages].map(licenceOf).join('\n\n')}\n*/\n`);
}
