/** Deployments with the real command, Git and Vite. A site on loopback serves the last published build. */
import { chmodSync } from 'node:fs';
import { expect, test } from 'vitest';
import { fullTier } from '../../cases.ts';
import { startSite } from '../../vite/releases/loopback-site.ts';
import { ProjectFolder } from '../../vite/releases/project-folder.ts';
import {
  BoardGroup,
  configSource,
  idOf,
  importTesting,
  outputOf,
  packed,
  ToolProject,
  usePackedPackage,
} from './tool-project.ts';

usePackedPackage();

const slow = { ...fullTier, timeout: 400_000 };
const list = 'flotilla-releases.json';

const serve = (folder: ProjectFolder): Promise<string> =>
  startSite(({ url = '' }, response) => {
    const path = url.replace(/\?.*/, '');
    response.end(folder.has(path) ? folder.read(path) : '<!doctype html>');
  });

test(
  "the guide's recipe for a host that builds each push keeps groups running, and previews out of them",
  slow,
  async () => {
    const live = new ProjectFolder();
    const site = await serve(live);
    const project = new ToolProject({
      'vite.config.js': configSource.replace("'src/board.ts'", `'src/board.ts', { site: '${site}' }`),
    });
    const host = { CI: 'true', WORKERS_CI: '1', FLOTILLA_PRODUCTION_BRANCH: 'main' };
    async function push<Result>(branch: string, build: () => Promise<Result>): Promise<Result> {
      Object.assign(project.env, host, { WORKERS_CI_BRANCH: branch });
      return build().finally(() => Object.assign(project.env, { CI: '', WORKERS_CI: '' }));
    }
    expect(await push('main', () => project.refusedBuild())).toMatch(/has no release.*npx flotilla release/s);
    await project.release();
    project.commit();
    const first = await push('main', () => project.build());
    live.write({ [list]: project.read(`dist/1/${list}`) });
    const group = await BoardGroup.open(first, 'abc');

    project.setLimit(2);
    const preview = await push('limit', () => project.build());
    expect(project.has(`dist/2/${list}`)).toBe(false);
    expect(await (await BoardGroup.open(preview, 'x')).visit(preview)).toBe('/x');
    for (const server of [false, true]) {
      const cluster = await (await importTesting()).openCluster({ machine: first, members: 1, server });
      const refusal = server ? 'the machine board, not board (preview' : 'stopped with WRONG_MACHINE';
      await expect(cluster.join({ machine: preview })).rejects.toThrow(refusal);
    }

    await project.release();
    project.commit();
    const second = await push('main', () => project.build());
    live.write({ [list]: project.read(`dist/3/${list}`) });
    expect(await group.visit(second)).toBe('/abc');

    project.git('switch', '--detach', 'HEAD~');
    expect(await push('main', () => project.refusedBuild())).toContain(
      `lacks releases that ${site} has: ${idOf(second)}`,
    );
    expect(idOf(await project.build())).toBe(idOf(first));
  },
);

test('only a deployment refuses a shape that shows only in the types', slow, async () => {
  const project = new ToolProject();
  await project.release();
  project.edit('src/board.ts', '{ id: string }', '{ id: string; note?: string }');
  await project.build();
  project.env.FLOTILLA_BUILD = 'production';
  expect(await project.refusedBuild()).toMatch(/address is unknown.*type.*npx flotilla release/s);
});

/** Runs the real command and the real build. In place of Cloudflare, it publishes to a folder. */
const npx = `#!/bin/sh
set -e
if [ "$3" = flotilla ]; then shift 3; exec node node_modules/flotilla/dist/lib/src/node/cli.js "$@"; fi
node node_modules/vite/bin/vite.js build
if [ "$4" = --dry-run ]; then exit; fi
cp dist/* "$LIVE"
printf '{"type":"deploy","targets":["%s"]}\\n' "$SITE" >> "$WRANGLER_OUTPUT_FILE_PATH"
`;

test('`deploy` records its site, and releases nothing on a host or in a stale clone', slow, async () => {
  const live = new ProjectFolder();
  const site = await serve(live);
  const files = {
    'wrangler.json': '{ "build": { "command": "vite build" } }',
    'bin/npx': npx,
  };
  async function deploy(project: ToolProject, status: number, ...args: string[]): Promise<string> {
    chmodSync(project.at('bin/npx'), 0o755);
    Object.assign(project.env, { PATH: `${project.at('bin')}:${process.env.PATH}`, LIVE: live.root, SITE: site });
    const command = [packed('dist/lib/src/node/cli.js'), 'deploy', ...args];
    return outputOf(await project.node(...command), status);
  }
  const ann = new ToolProject(files);
  ann.env.RENDER = 'true';
  expect(await deploy(ann, 1)).toContain('would be lost with its checkout');
  await deploy(ann, 0, '--dry-run');
  ann.env.IS_PULL_REQUEST = 'true';
  expect(await deploy(ann, 1)).toContain('the build of a preview');
  expect(ann.ids()).toEqual([]);

  ann.env.RENDER = '';
  expect(await deploy(ann, 0)).toContain('Commit flotilla-sites.json');
  expect(JSON.parse(ann.read('flotilla-sites.json'))).toEqual({ default: site });
  ann.commit();

  const bob = new ToolProject(files);
  bob.setLimit(5);
  bob.commit();
  bob.git('remote', 'add', 'origin', ann.root);
  expect(await deploy(bob, 1)).toContain(`lacks releases that ${site} has: ${ann.ids().join()}`);
  expect(bob.ids()).toEqual([]);
});
