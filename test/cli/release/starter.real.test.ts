/** A project of `flotilla create` is edited and deployed, while its users come and go in virtual time. */
import { cpSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { assert, expect, onTestFinished, test, vi } from 'vitest';
import { at } from '../../../scripts/shared/pages.ts';
import type { VirtualCluster, VirtualMember } from '../../../toolkit/testing/index.ts';
import { lostIn, rows } from '../../machine/releases/edit-stories.ts';
import { ProjectFolder } from '../../vite/releases/project-folder.ts';
import {
  type Board,
  type BoardMachine,
  importTesting,
  outputOf,
  packed,
  ToolProject,
  usePackedPackage,
} from './tool-project.ts';

vi.setConfig({ testTimeout: 900_000 });
usePackedPackage();

type Edit = readonly [text: string | RegExp, replacement: string];
type Page = VirtualMember<Board, object, unknown>;

class Starter extends ToolProject {
  #deployments = 0;

  static async create(): Promise<Starter> {
    const project = new Starter();
    const created = new ProjectFolder({}, 'board');
    outputOf(await project.node(packed('dist/lib/src/node/cli.js'), 'create', created.root), 0);
    for (const path of ['vite.config.js', 'src/main.js']) project.remove(path);
    cpSync(created.root, project.root, { recursive: true });
    for (const name of ['@vitejs/plugin-react', 'vitest']) project.link(name, at(`node_modules/${name}`));
    return project;
  }

  change(...edits: readonly Edit[]): void {
    for (const [text, replacement] of edits) this.edit('src/board.ts', text, replacement);
  }

  /** Releases the rules, and builds their machine with the project's own configuration. */
  override async deploy(): Promise<BoardMachine> {
    await this.release();
    const outDir = `dist/${++this.#deployments}`;
    outputOf(await this.vite('--ssr', 'src/board.ts', '--outDir', outDir), 0);
    const built = (await import(pathToFileURL(this.at(`${outDir}/board.js`)).href)) as { machine: BoardMachine };
    return built.machine;
  }
}

const add = (id: string, to: string): object => ({ op: 'add', id: id.slice(0, 36), text: id, to, before: null });

test('a deployment whose release was never committed loses no card, whoever runs the next one', async () => {
  const project = await Starter.create();
  const deployWithLimit = (limit: number): Promise<BoardMachine> => {
    if (project.has('releases')) project.remove('releases');
    project.change([/maxTextLength = \d+/, `maxTextLength = ${limit}`]);
    return project.deploy();
  };
  const application = {
    openCluster: (await importTesting()).openCluster,
    tight: await deployWithLimit(10),
    original: await deployWithLimit(20),
    loose: await deployWithLimit(30),
    add: (text: string) => add(text, 'todo'),
    has: ({ columns }: Board, text: string) => columns.todo?.some(({ id }) => id === text) === true,
  };
  for (const row of rows) expect(await lostIn(row, application), row.who).toEqual([]);
});

/** Deploys the starter, and seven edits. Only the new column needs a handwritten line. */
async function deployEightReleases(hasAccessControl: boolean): Promise<readonly BoardMachine[]> {
  const project = await Starter.create();
  if (hasAccessControl) project.change(["name: 'board',", "name: 'board', may: 'editor',"]);
  const builds = [await project.deploy()];
  const deploy = async (...edits: readonly Edit[]): Promise<void> => {
    project.change(...edits);
    builds.push(await project.deploy());
  };
  await deploy(['limit: 3', 'limit: 1']);
  await deploy(["z.literal('add'),", "z.literal('add'), colour: z.string().default('white'),"]);

  project.change(
    ["'done'] as const", "'done', 'review'] as const"],
    ["done: { name: 'Done' },", "done: { name: 'Done' }, review: { name: 'Review' },"],
    ['done: [] }', 'done: [], review: [] }'],
  );
  expect(await project.refusal()).toContain('state.columns.review');
  project.finishStub('return { ...state, columns: { ...state.columns, review: [] } };');
  await deploy();

  await deploy(['limit: 1', 'limit: 5']);
  await deploy(['index < 0 ? cards.length : index', 'Math.max(index, 0)']);
  await deploy(['maxTextLength = 1000', 'maxTextLength = 9']);
  await deploy(['    checkRoom(board, to);', "    if (text.includes(' ')) throw new Error('One word.');"]);
  expect(builds.map(({ version }) => version)).toEqual([1001, 1002, 1003, 1004, 1005, 1006, 1007, 1008]);
  return builds;
}

class Team {
  readonly cluster: VirtualCluster<Board, object, unknown>;
  /** The acknowledged cards, as `COLUMN: ID`. */
  readonly cards: string[] = [];
  readonly #builds: readonly BoardMachine[];

  constructor(cluster: Team['cluster'], builds: readonly BoardMachine[]) {
    this.cluster = cluster;
    this.#builds = builds;
  }

  async add(page: Page, id: string, to: string): Promise<void> {
    await page.propose(add(id, to), { timeoutMs: 60_000 });
    this.cards.push(`${to}: ${id}`);
  }

  /** Opens pages with a release, from 1 to 8. Each asks for the upgrade, as the starter does. */
  async load(release: number, ...pages: readonly Page[]): Promise<void> {
    for (const page of pages) {
      await page.reload({ machine: this.#builds[release - 1] });
      page.group.upgrade({ timeoutMs: Infinity }).catch(() => undefined);
    }
    await this.cluster.advance(60_000);
  }

  /** Upgrades the group. With access control, the server's backend owns it, and is deployed with the pages. */
  async upgrade(release: number, ...pages: readonly Page[]): Promise<void> {
    const machine = this.#builds[release - 1] ?? expect.fail();
    await this.load(release, ...pages);
    if (pages[0]?.group.versions.pendingUpgrade?.userMessage.includes('the server') !== true) return;
    await this.cluster.server.run(async (flotilla) => (await flotilla.open({ name: 'test', machine })).upgrade());
    await this.cluster.advance(10_000);
  }

  async close(page: Page): Promise<void> {
    await page.close();
    await this.cluster.advance(60_000);
  }
}

async function useEightReleases(builds: readonly BoardMachine[], server: boolean): Promise<void> {
  const [first, last] = [builds[0], builds[7]];
  assert(first && last);
  const { openCluster } = await importTesting();
  const cluster = await openCluster({ machine: first, members: 5, server, outbox: true });
  onTestFinished(() => cluster.close());
  const team = new Team(cluster, builds);
  const [owner, regular, oldTab, skipper, traveller] = cluster.members;
  assert(owner && regular && oldTab && skipper && traveller);
  for (const id of ['pack', 'cook', 'read']) await team.add(regular, id, 'doing');
  await team.add(skipper, 'a rather long text', 'todo');

  const cut = await cluster.isolate(traveller);
  traveller.group.propose(add('offline', 'done'), { timeoutMs: Infinity }).catch(() => undefined);
  await cluster.advance(1000);
  await team.close(traveller);
  await cut.undo();

  // An old tab that votes can delay an upgrade until it goes to sleep.
  await team.load(2, skipper, regular);
  await team.add(oldTab, 'old code', 'todo');
  await team.add(regular, 'new code', 'todo');
  const sleep = await oldTab.freeze();
  await cluster.advance(120_000);
  await team.upgrade(2, owner);
  await expect(team.add(regular, 'swim', 'doing')).rejects.toThrow('it holds 1 cards');
  await team.close(skipper);

  await team.upgrade(3, regular, owner);
  await team.add(regular, 'third', 'done');
  await team.upgrade(4, regular, owner);
  await team.add(owner, 'fourth', 'review');
  // Nobody loads the fifth release.
  await team.upgrade(6, skipper, regular, owner);
  await team.add(skipper, 'sixth', 'doing');
  await team.upgrade(7, skipper, regular, owner);
  await team.add(regular, 'seventh', 'review');
  await sleep.undo();
  await cluster.advance(60_000);
  await expect(team.add(oldTab, 'stale', 'todo')).rejects.toMatchObject({
    code: 'UPGRADE_REQUIRED',
    outcome: 'not-done',
  });
  await team.upgrade(8, skipper, regular, owner, traveller, oldTab);
  team.cards.push('done: offline');
  await team.add(oldTab, 'eighth', 'todo');
  await team.add(await cluster.join({ machine: last }), 'newcomer', 'done');

  await cluster.untilConverged();
  for (const { group } of cluster.members) {
    const cards = Object.entries(group.state.columns).flatMap(([to, all]) => all.map(({ id }) => `${to}: ${id}`));
    expect(cards.toSorted()).toEqual(team.cards.toSorted());
    expect(group.state.columns.doing?.map(({ id }) => id)).toEqual(['sixth', 'pack', 'cook', 'read']);
  }
}

test.each([false, true])(
  'eight releases keep every card in its column (access control: %s)',
  async (hasAccessControl) => {
    const builds = await deployEightReleases(hasAccessControl);
    for (const server of [false, true]) await useEightReleases(builds, server);
  },
);
