/** The demo and its applications, which users copy, withstand a peer with full access that sends any value it likes. */
import type { BrowserContext, Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import type { HostilePage } from './pages/hostile.ts';

declare const hostilePage: HostilePage;

/** Written as JSON, since only JSON creates an own field `__proto__`. */
const junk = [
  'null',
  '{}',
  '[]',
  '[[null]]',
  'true',
  '""',
  '-1',
  '1000000000',
  '{"__proto__":{"name":"x","title":"x"}}',
  '{"$$typeof":"x","type":"script","props":{}}',
];

/**
 * A string close to the command size limit. Only a few are sent, so that no snapshot replaces the log: a hostile leader
 * could forge the contents of a snapshot.
 */
const megabyte = JSON.stringify('x'.repeat(1_000_000));

const withField = (command: object, field: string, json: string): string =>
  JSON.stringify({ ...command, [field]: '@' }).replace('"@"', () => json);

/**
 * Returns malformed commands as JSON: the `junk` values themselves, and each command with each field replaced by each
 * `junk` value.
 */
function malformed(commands: Example['commands']): string[] {
  const [first = {}] = commands(0);
  let made = 0;
  const withJunk = commands(0).flatMap((command, which) =>
    Object.keys(command).flatMap((field) =>
      // Each command gets its own target, because a target that is already in use would cause a rejection by itself.
      junk.map((piece) => withField(commands(++made)[which] ?? command, field, piece)),
    ),
  );
  return [
    ...junk,
    megabyte,
    withField(first, Object.keys(first).at(-1) ?? '', megabyte),
    '{"op":"__proto__"}',
    '{"op":"constructor"}',
    ...withJunk,
  ];
}

/** Texts that pass a schema, but could break a page. */
const nasty = [
  '<img src=x onerror="throw new Error(document.title)">',
  '\u202eright to left',
  `${'\u0337\u0321'.repeat(15)}over the lines`,
  '__proto__',
  'constructor',
  ' ',
  'W'.repeat(40),
];

interface Example {
  readonly path: string;
  readonly machine: string;
  /** Returns the application's commands with all fields set. Each `number` gives them a different target. */
  readonly commands: (number: number) => readonly object[];
  /** Valid commands with harmful texts. */
  readonly nasty: readonly object[];
  /** Waits until a page is ready for use. */
  readonly ready: (page: Page) => Promise<void>;
  readonly act: (page: Page) => Promise<void>;
  readonly shows: (page: Page) => ReturnType<Page['locator']>;
}

const together = (page: Page): Promise<void> => expect(page.getByLabel('Connection')).toContainText('Connected');

const place = { column: 'To do', before: null };

const examples: readonly Example[] = [
  {
    path: 'live/',
    machine: 'flotilla demo table 1',
    commands: (number) => [
      { op: 'set', key: `color ${number}`, value: 'red' },
      { op: 'add', key: `boats ${number}`, amount: 1 },
      { op: 'delete', key: 'color' },
    ],
    nasty: [
      ...nasty.flatMap((text) => [
        { op: 'set', key: text, value: text },
        { op: 'add', key: text, amount: 1 },
      ]),
      { op: 'add', key: 'sum', amount: Number.MAX_VALUE },
      { op: 'add', key: 'sum', amount: Number.MAX_VALUE },
      ...Array.from({ length: 60 }, (_, i) => ({ op: 'set', key: `${i}`.padEnd(50, 'W'), value: 'W'.repeat(200) })),
    ],
    ready: (page) => expect(page.locator('[data-role="leader"]')).toHaveCount(1),
    act: async (page) => {
      await page.getByLabel('Command').fill('set honest teal');
      await page.getByLabel('Command').press('Enter');
    },
    shows: (page) => page.locator('.state tr', { hasText: 'honest' }).filter({ hasText: 'teal' }),
  },
  {
    path: 'board/',
    machine: 'flotilla board 1',
    commands: (number) => [
      { op: 'add', id: `x${number}`, title: 'x', ...place },
      { op: 'edit', id: 'target', title: 'other', was: 'target' },
      { op: 'move', id: 'target', column: 'Doing', before: null, saw: { title: 'target', ...place }, undoes: true },
      { op: 'remove', id: 'x', saw: { title: 'x', ...place } },
      { op: 'name', name: 'x', was: '' },
    ],
    nasty: [
      { op: 'add', id: 'target', title: 'target', ...place },
      ...nasty.flatMap((title, i) => [
        { op: 'add', id: title, title, ...place },
        { op: 'name', name: title, was: nasty[i - 1] ?? '' },
      ]),
      ...Array.from({ length: 150 }, (_, i) => ({ op: 'add', id: `${i}`, title: 'W'.repeat(200), ...place })),
    ],
    ready: together,
    act: async (page) => {
      await page.getByLabel('New card in To do').fill('Honest work');
      await page.getByLabel('New card in To do').press('Enter');
    },
    shows: (page) => page.getByRole('region', { name: 'To do' }).getByText('Honest work'),
  },
  {
    path: 'booking/',
    machine: 'flotilla booking 1',
    commands: (number) => [
      { op: 'book', seat: `${'ADE'[number % 3] ?? ''}${(number % 8) + 1}`, name: 'Eve' },
      { op: 'free', seat: 'A1', name: 'Eve', was: { name: 'Eve', id: null, number: 0 } },
      { op: 'name', name: 'x', was: '' },
      { op: 'sale', isOpen: false },
      { op: 'resize', side: 'rows', count: 5, was: 5 },
    ],
    nasty: nasty.map((name, i) => ({ op: 'book', seat: `B${i + 1}`, name })),
    ready: together,
    act: async (page) => {
      await page.getByLabel('Your name').fill('Honest guest');
      await page.getByLabel('Your name').press('Enter');
      await page.getByRole('button', { name: 'Seat C1,' }).click();
    },
    shows: (page) => page.getByRole('button', { name: 'Seat C1, taken by Honest guest' }),
  },
  {
    path: 'chat/',
    machine: 'flotilla chat 1',
    commands: () => [{ say: 'x', as: 'Eve' }],
    nasty: [
      ...nasty.map((text) => ({ say: text, as: text })),
      ...Array.from({ length: 50 }, () => ({ say: 'W'.repeat(10_000), as: 'W'.repeat(100) })),
    ],
    ready: together,
    act: async (page) => {
      await page.getByLabel('Message', { exact: true }).fill('Honest words');
      await page.getByRole('button', { name: 'Send' }).click();
    },
    shows: (page) => page.getByLabel('Messages').getByText('Honest words'),
  },
];

interface Scene {
  readonly honest: readonly [Page, Page];
  readonly hostile: Page;
}

async function joinHostile(
  { path, machine, ready }: Pick<Example, 'path' | 'machine' | 'ready'>,
  { openTab, demo, harness, signalingUrl, context }: SceneParts,
): Promise<Scene> {
  const first = await openTab(`${demo}${path}?signaling=${encodeURIComponent(signalingUrl)}`);
  await first.waitForURL(/#flotilla=/);
  const honest: [Page, Page] = [first, await openTab(first.url())];
  const hostile = await context.newPage();
  await hostile.goto(`${harness}hostile.html`);
  await hostile.waitForFunction(() => 'hostilePage' in globalThis);
  const group = [first.url(), machine] as const;
  await hostile.evaluate((given) => hostilePage.join(...given), group);
  for (const page of honest) await ready(page);
  return { honest, hostile };
}

interface SceneParts {
  readonly openTab: (address?: string) => Promise<Page>;
  readonly demo: string;
  readonly harness: string;
  readonly signalingUrl: string;
  readonly context: BrowserContext;
}

for (const example of examples) {
  test(`the demo page ${example.path} stays usable after a peer proposes malformed and hostile commands @long`, async ({
    openTab,
    demo,
    harness,
    signaling,
    browserContext,
  }) => {
    const parts = { openTab, demo, harness, signalingUrl: signaling.url, context: browserContext };
    const { honest, hostile } = await joinHostile(example, parts);
    const commands = [...example.nasty.map((command) => JSON.stringify(command)), ...malformed(example.commands)];
    const outcomes = await hostile.evaluate((all) => hostilePage.propose(all), commands);
    // Every command has reached the log, unless it cannot be encoded.
    const inLog = outcomes.filter((code, i) => code !== 'INVALID_ARGUMENT' || !commands[i]?.includes('"__proto__":'));
    expect(new Set(inLog.filter((code) => code !== 'NOT_ALLOWED'))).toEqual(new Set(['applied', 'REJECTED']));
    await example.act(honest[1]);
    for (const page of honest) {
      await expect(example.shows(page)).toHaveCount(1);
      await expect(page.getByText('cannot be shown')).toHaveCount(0);
    }
    // The state keeps the harmful values, so a page that is loaded later must withstand them as well.
    await honest[0].reload();
    await expect(example.shows(honest[0])).toHaveCount(1);
    if (example.path === 'chat/') await showHostilePresence({ honest, hostile });
  });
}

/** Checks that the chat stays usable when a peer publishes malformed presence values. */
async function showHostilePresence({ honest, hostile }: Scene): Promise<void> {
  const pieces = [...junk, JSON.stringify('x'.repeat(4000))];
  // `null` is left out, because it clears the presence value.
  const values = [
    ...pieces.filter((piece) => piece !== 'null'),
    ...pieces.map((piece) => `{"name":${piece},"does":"types","to":null}`),
  ];
  for (const [i, value] of values.entries()) {
    await hostile.evaluate((shown) => hostilePage.show(shown), value);
    for (const page of honest) {
      await expect(page.getByLabel('Who is online')).toContainText('1 more, using another version of this page');
    }
    await hostile.evaluate(
      (shown) => hostilePage.show(shown),
      JSON.stringify({ name: `<b>Eve ${i}</b>`, does: null, to: null }),
    );
    for (const page of honest) await expect(page.getByLabel('Who is online')).toContainText(`<b>Eve ${i}</b>`);
  }
  await honest[1].getByLabel('Message', { exact: true }).fill('Still here');
  await honest[1].getByRole('button', { name: 'Send' }).click();
  for (const page of honest) await expect(page.getByLabel('Messages').getByText('Still here')).toHaveCount(1);
}
