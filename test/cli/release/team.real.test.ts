/**
 * Two developers deploy clones of a created project, as the guide's recipe for a team says. Git, its hook, the
 * commands and Vite are real. Wrangler is replaced by a script that builds, and copies the result to a local site.
 */
import { once } from 'node:events';
import { chmodSync, cpSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { at } from '../../../scripts/shared/pages.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import type { VirtualCluster } from '../../../toolkit/testing/index.ts';
import { fullTier } from '../../cases.ts';
import { ProjectFolder } from '../../vite/releases/project-folder.ts';
import { importTesting, type Outcome, outputOf, packed, ToolProject, usePackedPackage } from './tool-project.ts';

vi.setConfig({ testTimeout: 900_000 });
usePackedPackage();

/** A command pays euros, and its result is the total in euros. No type shows the unit of the state. */
type Ledger = MachineDefinition<unknown, number, number>;

const ledgerSource = `import { defineMachine } from 'flotilla';

const unitsPerEuro = 1;

export const machine = defineMachine({
  name: 'ledger',
  initial: { total: 0 },
  apply(state, euros: number) {
    if (euros > 100) throw new Error('Too much.');
    const total = state.total + euros * unitsPerEuro;
    return { state: { total }, result: total / unitsPerEuro };
  },
});
`;
const toCents = 'return { total: state.total * 100 };';

const cli = (): string => packed('dist/lib/src/node/cli.js');

/** The live site, with the groups of its users. */
class Site {
  readonly files = new ToolProject();
  readonly #server = createServer(({ url = '' }, response) => {
    const path = `live${url.replace(/\?.*/, '')}`;
    if (this.files.has(path)) response.end(this.files.read(path));
    else response.writeHead(404).end();
  });
  readonly #groups: { cluster: VirtualCluster<unknown, number, number>; euros: number; isActive: boolean }[] = [];

  async listen(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void this.#server.close());
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Groups load the live rules and pay. Each visit founds an active group, and one that returns only at the end. */
  async visit(unit: 'euros' | 'cents', who: 'active' | 'all' = 'active'): Promise<void> {
    const copy = `loaded-${this.#groups.length}.js`;
    this.files.write({ [copy]: this.files.read('live/main.js') });
    const { machine } = (await import(pathToFileURL(this.files.at(copy)).href)) as { machine: Ledger };
    const { openCluster } = await importTesting();
    for (const isActive of [true, false]) {
      this.#groups.push({ cluster: await openCluster({ machine, members: 2 }), euros: 0, isActive });
    }
    for (const group of this.#groups.filter(({ isActive, euros }) => isActive || euros === 0 || who === 'all')) {
      for (const member of group.cluster.members) {
        await member.reload({ machine });
        member.group.upgrade({ timeoutMs: Infinity }).catch(() => undefined);
      }
      await group.cluster.advance(30_000);
      for (const member of group.cluster.members) {
        group.euros += 25;
        expect(await member.propose(25)).toBe(group.euros);
        expect(member.group.state).toEqual({ total: group.euros * (unit === 'cents' ? 100 : 1) });
      }
    }
  }
}

class Clone extends ToolProject {
  readonly #site: Site;

  constructor(origin: ProjectFolder, site: Site) {
    super();
    this.#site = site;
    for (const path of ['package.json', 'vite.config.js', 'src']) this.remove(path);
    const cloned = new ProjectFolder();
    cloned.git('clone', origin.root, '.');
    cpSync(cloned.root, this.root, { recursive: true });
    for (const name of ['@vitejs/plugin-react', '@types/node', 'vitest']) this.link(name, at(`node_modules/${name}`));

    this.env.PATH = `${this.at('node_modules/.bin')}:${process.env.PATH}`;
    this.#writeScript(
      'node_modules/.bin/npx',
      `case "$*" in
        *wrangler*)
          node node_modules/vite/bin/vite.js build
          rm -rf "${site.files.at('live')}"
          cp -R dist "${site.files.at('live')}"
          echo '{"type":"deploy","targets":["${site.url}"]}' > "$WRANGLER_OUTPUT_FILE_PATH";;
        *tsc*) shift 3; node node_modules/typescript/bin/tsc "$@";;
        *) shift 3; node "${cli()}" "$@";;
      esac`,
    );
  }

  #writeScript(path: string, body: string): void {
    this.write({ [path]: `#!/bin/sh -e\n${body}\n` });
    chmodSync(this.at(path), 0o755);
  }

  installHook(): void {
    this.#writeScript(
      '.git/hooks/pre-commit',
      `staged=$(git diff --cached --name-only)
      node "${at('node_modules/oxlint/bin/oxlint')}" --fix --deny prefer-const $staged
      node "${at('node_modules/oxfmt/bin/oxfmt')}" $staged
      git add --all`,
    );
  }

  #runDeploy(): Promise<Outcome> {
    return this.node(cli(), 'deploy');
  }

  /** Deploys, commits and pushes. */
  async publish(): Promise<void> {
    outputOf(await this.#runDeploy(), 0);
    this.commit();
    this.git('push', 'origin', 'main');
  }

  /** Returns the refusal, which must leave the site as it is. */
  async refusedDeployment(): Promise<string> {
    const live = this.#site.files.snapshot('live');
    const output = outputOf(await this.#runDeploy(), 1);
    expect(this.#site.files.snapshot('live')).toEqual(live);
    return output;
  }

  /** Runs a command of Git whose only conflict is in the generated index, which the next release resolves. */
  withIndexConflict(...args: readonly string[]): void {
    expect(() => this.git(...args)).toThrow('Command failed');
    expect(this.git('diff', '--name-only', '--diff-filter=U').trim()).toBe('releases/index.ts');
  }
}

/** Returns a bare repository with the starter. Its page is replaced by a ledger, and built as a library. */
async function createOrigin(): Promise<ProjectFolder> {
  const created = new ProjectFolder({}, 'board');
  outputOf(await new ToolProject().node(cli(), 'create', created.root), 0);
  for (const path of ['src', 'e2e', 'playwright.config.ts']) created.remove(path);
  created.write({ 'src/board.ts': ledgerSource });
  const library = "lib: { entry: 'src/board.ts', formats: ['es'], fileName: 'main' }";
  created.edit('vite.config.ts', 'build: {', `build: { ${library}, rolldownOptions: { external: ['flotilla'] },`);
  created.edit('vite.config.ts', 'offline({', '// offline({');
  created.commit();
  const origin = new ProjectFolder();
  origin.git('clone', '--bare', created.root, '.');
  return origin;
}

test('keeps every amount through branches, a merge, a hook, a revert and a stale checkout', fullTier, async () => {
  const site = new Site();
  await site.listen();
  const origin = await createOrigin();
  const ann = new Clone(origin, site);
  const ben = new Clone(origin, site);
  await ann.publish();
  await site.visit('euros');

  // Ben's clone is older than the first deployment, so it has not even the site's address.
  ben.git('switch', '--create', 'limit');
  ben.edit('src/board.ts', '> 100', '> 200');
  ben.commit();
  expect(await ben.refusedDeployment()).toContain('git pull');
  expect(ben.ids()).toEqual([]);

  // Ann releases cents on her branch, while Ben merges and deploys his.
  ann.git('switch', '--create', 'cents');
  ann.edit('src/board.ts', 'unitsPerEuro = 1', 'unitsPerEuro = 100');
  await ann.tool('--draft');
  ann.finishStub(toCents);
  await ann.release();
  ann.commit();
  const [first, cents] = ann.ids();
  const migration = `releases/${cents}/from-${first}.ts`;

  ben.git('switch', 'main');
  ben.git('pull');
  ben.git('merge', '--no-edit', 'limit');
  await ben.publish();
  await site.visit('euros');
  expect(await ann.refusedDeployment()).toContain(ben.ids()[1]);

  // The groups of Ben's release have not passed Ann's migration.
  ann.git('switch', 'main');
  ann.git('pull');
  ann.withIndexConflict('merge', 'cents');
  expect(await ann.refusal()).toContain(ann.stub);
  expect(ann.read(ann.stub)).toContain(migration);
  ann.finishStub(toCents);
  await ann.release();
  await ann.publish();
  await site.visit('cents');

  // Ben's hook corrects his code after he has deployed it, and before Git has the release.
  ben.git('pull');
  ben.installHook();
  ben.edit('src/board.ts', 'const total', 'let total');
  await ben.publish();
  expect(ben.read('src/board.ts')).toContain('const total');
  await site.visit('cents');

  // Reverting the older commit brings back euros, and deletes a release.
  ann.git('pull');
  ann.withIndexConflict('revert', '--no-edit', 'cents');
  expect(await ann.refusedDeployment()).toContain(ann.stub);
  expect(ann.read(ann.stub)).toContain(migration);
  ann.finishStub('return { total: state.total / 100 };');
  await ann.publish();

  expect(await ben.refusedDeployment()).toContain('git pull');
  ben.git('pull');
  await ben.release('--check');
  await site.visit('euros', 'all');
});
