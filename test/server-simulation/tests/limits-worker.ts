/** The worker thread of `limits.long.test.ts`: scripted runs of the real server in virtual time. */
import assert from 'node:assert/strict';
import { parentPort } from 'node:worker_threads';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { useGlobals } from '../world/globals.ts';
import { HostedSite, type Page, type SiteInit } from './hosted-site.ts';

export interface LimitsRun extends SiteInit {
  readonly script: keyof typeof scripts;
  readonly visits?: number;
  /** The share of the size limit that a board takes. */
  readonly share?: number;
  /** The number of invites, which a snapshot has before its sessions. */
  readonly invites?: number;
}

const tooLarge = 'stores up to';

const isDropped = ({ board }: Page): boolean => board.status().server?.problem?.includes(tooLarge) === true;

const isRefused = ({ board }: Page): boolean => board.status().server?.problem?.includes('too many groups') === true;

const snapshotBytesIn = (site: HostedSite, { board }: Page): number =>
  site.deps.host.replicaOf(board.id)?.member.components.raft.snapshot?.bytes ?? 0;

const snapshotIndexIn = (site: HostedSite, { board }: Page): number =>
  site.deps.host.replicaOf(board.id)?.member.components.raft.snapshot?.index ?? assert.fail('there is no snapshot');

/** Creates a board of this size, of which the server has a fresh snapshot and a retained tail. */
async function createCompacted(site: HostedSite, bytes: number): Promise<Page> {
  const page = await site.createHosted();
  for (let i = 0; i < 39; i++) await page.write(`card ${i}`, bytes / 40);
  await page.write('last', bytes - page.board.size().bytes);
  await site.scheduler.sleep(15_000);
  await site.server.serving?.request(() =>
    Promise.resolve(site.deps.groups.loaded(page.board.id)?.size.requestCompaction()),
  );
  await site.scheduler.sleep(15_000);
  return page;
}

const scripts = {
  /** A large board is edited and loaded without a new snapshot, until small commands take it just past the limit. */
  async nearlyFull(site: HostedSite, { settings: { maxGroupBytes }, share = 0 }: LimitsRun): Promise<void> {
    const page = await createCompacted(site, share * maxGroupBytes);
    const index = snapshotIndexIn(site, page);
    for (let round = 0; round < 6; round++) {
      if (round < 2) await page.write('title', 5);
      else await site.restart();
      await site.scheduler.sleep(15_000);
      await site.until(() => page.isLedByServer);
      assert.equal(snapshotIndexIn(site, page), index, `round ${round} has caused an upload`);
    }
    const cardBytes = ((1 - share) * maxGroupBytes) / 20;
    for (let i = 0; page.board.size().bytes <= maxGroupBytes; i++) await page.write(`new ${i}`, cardBytes);
    await site.until(() => isDropped(page), 20_000);
  },

  /** Two boards share the limit. Small edits cause no snapshot, and the growth of either board alone would fit. */
  async together(site: HostedSite, { settings: { maxGroupBytes } }: LimitsRun): Promise<void> {
    const pages: Page[] = [];
    for (let i = 0; i < 2; i++) pages.push(await createCompacted(site, 0.47 * maxGroupBytes));
    // The store of a Durable Object reports the size of all its groups.
    const { database } = site.deps;
    const sizeOf = database.size.bind(database);
    database.size = async () => {
      const sizes = await Promise.all(pages.map(({ board }) => sizeOf(board.id)));
      return sizes.reduce((sum, size) => sum + size);
    };
    const indexes = (): number[] => pages.map((page) => snapshotIndexIn(site, page));
    const before = indexes();
    for (const page of pages) await page.write('title', 5);
    await site.scheduler.sleep(15_000);
    assert.deepEqual(indexes(), before);
    for (const page of pages) await page.write('new', 0.031 * maxGroupBytes);
    await site.until(() => pages.some(isDropped), 20_000);
  },

  /** A board of a tenth of the limit gets visits whose sessions take several times the limit. */
  async visited(site: HostedSite, { settings: { maxGroupBytes }, visits = 0 }: LimitsRun): Promise<void> {
    const page = await site.createHosted();
    await page.write('card', maxGroupBytes / 10);
    await page.visit(visits, (3.4 * maxGroupBytes) / visits);
    await site.until(() => snapshotBytesIn(site, page) > 3 * maxGroupBytes);
    await site.restart();
    await page.write('last', 1);
    await site.scheduler.sleep(60_000);
    assert(page.isLedByServer);
    await page.tab.close();
    const newcomer = await site.join(page.board.invite);
    await newcomer.write('new', 1);
    assert.deepEqual(Object.keys(newcomer.board.state).sort(), ['card', 'last', 'new', 'visited']);
    assert.deepEqual(site.server.journal, []);
  },

  /** The state has a few bytes, and the results in the sessions grow without end. */
  async disguised(site: HostedSite, { settings: { maxGroupBytes } }: LimitsRun): Promise<void> {
    const page = await site.createHosted();
    const store = async (visits: number): Promise<void> => {
      await page.visit(visits, maxGroupBytes / 10);
      // Only a growing log makes the server copy a snapshot.
      for (let i = 0; i < 20; i++) await page.write('padding', maxGroupBytes / 20);
      await site.scheduler.sleep(45_000);
    };
    await store(40);
    assert(page.isLedByServer && snapshotBytesIn(site, page) > 4 * maxGroupBytes);
    await store(21);
    await site.until(() => isDropped(page));
    await site.scheduler.sleep(200_000);
    assert(!page.isLedByServer);
    assert.equal(site.linesWith(tooLarge).length, 1);
  },

  /** A board with more sessions than the limit is dropped for its state, which then shrinks. */
  async dropped(site: HostedSite, { settings: { maxGroupBytes }, invites = 0 }: LimitsRun): Promise<void> {
    const page = await site.createHosted();
    for (let i = 0; i < invites; i++) await page.tab.run(() => page.board.invites.create({ role: 'reader' }));
    const [header] = page.board.control.replica().member.components.machine.shared();
    assert(invites === 0 || Number(header?.length) > 62_000, `the header has ${header?.length} bytes`);
    await page.visit(30, maxGroupBytes / 10);
    for (const card of 'abcdef') {
      await page.write(card, maxGroupBytes / 5);
      await site.scheduler.sleep(15_000);
    }
    await site.until(() => isDropped(page));
    const storedBytes = async (): Promise<number> =>
      Number(await site.server.serving?.request(() => site.deps.database.size(page.board.id)));
    const before = await storedBytes();
    for (const card of 'abc') {
      await page.write(card, maxGroupBytes / 4);
      await site.scheduler.sleep(70_000);
    }
    assert(!page.isLedByServer && (await storedBytes()) < before + 2 * maxGroupBytes);
    assert.deepEqual([site.linesWith('over 75%').length, site.linesWith(tooLarge).length], [1, 1]);
    for (const card of 'abcde') await page.write(card, 0);
    await site.until(() => page.isLedByServer && site.server.advice.size === 0);
    await site.scheduler.sleep(100_000);
    assert.deepEqual([page.isLedByServer, snapshotBytesIn(site, page) > 3 * maxGroupBytes], [true, true]);
  },

  /** More groups have pages than fit. Those that wait lose nothing, and take the places of groups without pages. */
  async crowded(site: HostedSite): Promise<void> {
    const loaded = (): number => site.deps.groups.groups.length;
    const first = await site.createHosted();
    await first.write('early', 350_000);
    const { invite } = first.board;
    await first.tab.close();
    const pages: Page[] = [];
    while (site.linesWith('it is full').length === 0) {
      const page = await site.create();
      pages.push(page);
      await site.until(() => page.isLedByServer || isRefused(page));
      // The server measures once per second. With the first group, the fifth page's takes it past 75 %.
      await site.scheduler.sleep(1500);
    }
    const places = pages.length - 1;
    assert.deepEqual([places > 3, loaded(), site.deps.groups.isInUse(first.board.id)], [true, places, false]);
    const refused = pages.pop() ?? assert.fail();
    await refused.write('alone', 1);
    const returning = await site.join(invite);
    const written = returning.write('late', 1);
    await site.scheduler.sleep(120_000);
    assert.deepEqual([isRefused(returning), returning.board.serverLoss, loaded()], [true, null, places]);
    await Promise.all(pages.map((page) => page.write('still', 1)));
    for (const page of pages.splice(0, 2)) await page.tab.close();
    await written;
    assert.deepEqual(Object.keys(returning.board.state), ['early', 'late']);
    await site.until(() => refused.isLedByServer && returning.isLedByServer, 400_000);
    await refused.tab.close();
    const newcomer = await site.join(refused.board.invite);
    await site.until(() => 'alone' in newcomer.board.state);
    const lines = site.server.journal.filter((line) => !line.includes('maxGroups'));
    assert.deepEqual(
      lines.map((line) => /75% of the memory|it is full/.exec(line)?.[0]),
      ['75% of the memory', 'it is full'],
    );
  },

  /** Groups outgrow the budget after their admission: first with their logs, then with their sessions. */
  async growing(site: HostedSite): Promise<void> {
    const pages: Page[] = [];
    for (let i = 0; i < 6; i++) pages.push(await site.createHosted());
    for (let round = 0; round < 10; round++) {
      await Promise.all(pages.map((page) => page.write('card', 40_000)));
      await site.scheduler.sleep(5000);
    }
    assert(pages.every((page) => page.isLedByServer) && site.linesWith('it is full').length === 0);
    const [largest = assert.fail(), ...others] = pages;
    const { invite } = largest.board;
    await largest.visit(25, 100_000);
    await largest.write('card', 500_000);
    await site.until(() => snapshotBytesIn(site, largest) > 2e6);
    await site.scheduler.sleep(5000);
    const entry = await site.server.serving?.request(() => site.deps.index.entry(largest.board.id));
    assert(entry && 'memoryBytes' in entry && Number(entry.memoryBytes) > 2e6);
    // The results take memory only once the server has loaded them from a snapshot. Without the saved figure, as for a
    // group that grows while it is loaded, the server learns that too late to defer the load.
    await largest.tab.close();
    await site.server.serving?.request(() =>
      site.deps.groups.whileUnloaded(largest.board.id, () =>
        site.deps.index.update(largest.board.id, { memoryBytes: undefined }),
      ),
    );
    const returning = await site.join(invite);
    await site.until(() => site.deps.groups.isDeferred(largest.board.id) && site.linesWith('it is full').length > 0);
    const written = returning.write('late', 1);
    await Promise.all(others.map((page) => page.write('still', 1)));
    for (const page of others) await page.tab.close();
    await written;
    await site.until(() => returning.isLedByServer);
    assert.deepEqual(Object.keys(returning.board.state).sort(), ['card', 'late', 'visited']);
  },

  /** A page knows the limit, and the size at which the server decides. */
  async measured(site: HostedSite, { settings: { maxGroupBytes } }: LimitsRun): Promise<void> {
    const page = await site.createHosted();
    await page.visit(10, maxGroupBytes / 5);
    const fillTo = async (bytes: number): Promise<void> => {
      await page.write('card', 0);
      await page.write('card', bytes - page.board.size().bytes);
      await site.scheduler.sleep(100_000);
      const size = page.board.size();
      assert(Math.abs(size.bytes - bytes) < 100 && size.maxBytes === maxGroupBytes, JSON.stringify(size));
    };
    await fillTo(maxGroupBytes - 200);
    assert(page.isLedByServer);
    await fillTo(maxGroupBytes + 200);
    assert.match(page.board.status().server?.problem ?? '', /up to 200 kB per group/);
    assert.match(page.board.status().problem ?? '', /too large \(201 kB of 200 kB\), so remove some of its content$/);
    await fillTo(maxGroupBytes / 2);
    await site.until(() => page.isLedByServer);
  },
};

/** Resolves with null, or with the text of the script's error. */
async function play(run: LimitsRun): Promise<string | null> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(1, 0));
  const outcomes: (string | null)[] = [];
  void scripts[run.script](new HostedSite(scheduler, run), run).then(
    () => outcomes.push(null),
    (error: unknown) => outcomes.push(String((error as Error).stack)),
  );
  await scheduler.run(() => outcomes.length > 0 || scheduler.now > 10_000_000);
  return outcomes.length > 0 ? (outcomes[0] ?? null) : 'the script did not end';
}

parentPort?.on('message', (run: LimitsRun) => void play(run).then((result) => parentPort?.postMessage(result)));
