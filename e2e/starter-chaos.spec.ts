/** Plants bugs in a created starter, and runs the chaos test that the starter ships. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CreatedProject, createProject } from './created-project.ts';
import { expect, test } from './fixtures.ts';

type Edit = readonly [path: string, text: string, replacement: string];

let project: CreatedProject;

test.describe.configure({ timeout: 900_000 });
test.beforeAll(async () => {
  test.setTimeout(300_000);
  project = await createProject();
});
test.afterAll(() => project.remove());

/** Runs up to five seeds on the edited starter, and returns the output of the first that fails. */
async function firstFailure(...edits: readonly Edit[]): Promise<string> {
  const originals = new Map<string, string>();
  try {
    for (const [path, text, replacement] of edits) {
      const file = join(project.folder, path);
      const source = readFileSync(file, 'utf8');
      expect(source).toContain(text);
      if (!originals.has(file)) originals.set(file, source);
      writeFileSync(file, source.replace(text, replacement));
    }
    for (const seed of [1, 2, 3, 4, 5]) {
      project.env.SEED = String(seed);
      const run = project.run('npx', '--no', '--', 'playwright', 'test', '--grep', 'random faults');
      const failure = await run.then(() => null, String);
      if (failure !== null) return failure;
    }
    return 'all five seeds passed';
  } finally {
    for (const [file, source] of originals) writeFileSync(file, source);
  }
}

test('finds a limit that only the page checks, and shrinks the failure @long', async () => {
  const output = await firstFailure(
    ['src/board.ts', '    checkRoom(board, to);\n', ''],
    ['src/columns.tsx', '<NewCard column={id}', '<NewCard isFull={count >= (limit ?? Infinity)} column={id}'],
    ['src/columns.tsx', 'NewCard({ column }: {', 'NewCard({ isFull, column }: { isFull: boolean;'],
    ['src/columns.tsx', 'draft.save();', 'if (!isFull) draft.save();'],
  );
  expect(output).toContain('the invariant fails');
  expect(Number(/Shrunk from \d+ to (\d+) commands/.exec(output)?.[1]), output).toBeLessThanOrEqual(8);
});

test('finds Date.now() in a reducer with `pinned: false` @long', async () => {
  const output = await firstFailure(
    ['src/board.ts', '{ id, text }, to', '{ id, text, addedAt: Date.now() }, to'],
    ['src/board.ts', "name: 'board',", "name: 'board', pinned: false,"],
  );
  expect(output).toMatch(/runChaos failed.*(the reducer reads the clock|not deterministic|DIVERGED)/s);
});

test('freezes a page with the newest Playwright, which the starter installs @long', async () => {
  const spec = `import { test } from 'flotilla/playwright';
    test('freezes', async ({ cluster }) => void (await (await cluster({ members: 1 })).members[0].freeze()));`;
  writeFileSync(join(project.folder, 'e2e/freeze.spec.ts'), spec);
  expect(await project.run('npx', '--no', '--', 'playwright', 'test', 'freeze.spec')).toContain('1 passed');
});
