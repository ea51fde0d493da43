/** Two accounts share one browser profile. However Bob opens the group, he never acts as Ann. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { BrowserContext, Page } from 'playwright/test';
import type { Group } from '../src/group/group.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';
import { createServer, notNow } from '../src/server/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Refusal } from './pages/offer.ts';
import { lenient } from '../test/released/lenient.ts';

/** The pages evaluate the source of this function. */
const notesBy = (define: typeof defineMachine) =>
  define({
    name: 'notes',
    initial: [] as readonly string[],
    may: 'editor',
    apply: (state, text: string, { author }) => ({ state: [...state, `${author.id}: ${text}`], result: null }),
  });

declare const flotilla: Flotilla;
declare const refusal: Refusal;
declare const machine: ReturnType<typeof notesBy>;
declare const group: Group<readonly string[], string, null>;

type Way = 'room' | 'id' | 'latest' | 'invite' | 'read-only invite';

async function startApplication(context: BrowserContext, site: string, directory: string, build: string) {
  const roles = new Map([
    ['ann', 'owner'],
    ['bob', 'reader'],
  ]);
  const faults = { failsSignIn: false };
  const server = await createServer({
    store: { directory },
    allowedOrigins: [new URL(site).origin],
    authorize({ headers, url }) {
      if (faults.failsSignIn && url.includes('/join')) return notNow;
      const user = headers.get('cookie')?.replace('user=', '') ?? '';
      const role = roles.get(user);
      return role === undefined ? user === 'anonymous' : { user, role };
    },
  });
  const http = createHttpServer();
  server.attach(http);
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const rules = lenient(notesBy(defineMachine));
  const backend = await server.open({ name: 'board', machine: rules });
  // Cookies ignore ports.
  const host = `${new URL(site).hostname}:${(http.address() as AddressInfo).port}`;
  const address = server.address('board').replace(/\/\/[^/]+/, `//${host}`);
  const { id, invite, readOnlyInvite } = backend;
  const signIn = (value: string): Promise<void> => context.addCookies([{ name: 'user', value, url: site }]);

  /** Loads the board in a tab, and proposes `text` at once. Resolves to `open`, or to the error. */
  async function open(page: Page, way: Way, text?: string): Promise<string> {
    await page.goto(`${site}${build}.html?{}`);
    await page.evaluate(`void (globalThis.machine = (${String(notesBy)})(flotilla.defineMachine))`);
    return page.evaluate(
      (given) => {
        const options = { machine, server: given.address, iceServers: [], outbox: given.text === 'queued' };
        const ways = {
          room: () => flotilla.openRoom({ ...options, name: 'board' }),
          id: () => flotilla.openGroup({ ...options, id: given.id }),
          latest: () => flotilla.openGroup(options),
          invite: () => flotilla.joinGroup({ ...options, invite: given.invite }),
          'read-only invite': () => flotilla.joinGroup({ ...options, invite: given.readOnlyInvite }),
        };
        return ways[given.way]().then((opened) => {
          Object.assign(globalThis, { group: opened });
          if (given.text !== undefined) opened.propose(given.text).catch(() => undefined);
          return 'open';
        }, refusal);
      },
      { address, id, invite, readOnlyInvite, way, text },
    );
  }

  return {
    ...{ roles, faults, signIn, open },
    notes: async () => (await backend.read((state) => state)).value,
    async [Symbol.asyncDispose]() {
      await server.close();
      http.close().closeAllConnections();
    },
  };
}

/** Waits until the server has refused a tab. */
async function expectRefused(page: Page, outcome = 'open'): Promise<void> {
  if (outcome !== 'open') {
    expect(outcome).toContain('NOT_ALLOWED');
    return;
  }
  const describe = async (): Promise<string> => group.status().stopped?.code ?? JSON.stringify(await group.diagnose());
  await expect.poll(() => page.evaluate(describe)).toMatch(/NOT_ALLOWED|`authorize`/);
}

for (const build of ['library', 'released-b11e9923']) {
  test(`G1 the next user never acts as the previous one in ${build} @long`, async ({
    context,
    page,
    harness,
    profile,
  }) => {
    await using application = await startApplication(context, harness, profile, build);
    const { signIn, open, notes } = application;
    await signIn('ann');
    await open(page, 'room', 'first');
    await expect.poll(notes).toEqual(['ann: first']);

    await signIn('bob');
    const secondary = await context.newPage();
    await expectRefused(secondary, await open(secondary, 'id', 'secondary tab'));
    await expectRefused(page);
    await secondary.close();
    for (const way of ['id', 'latest', 'invite', 'read-only invite'] as const) {
      await expectRefused(page, await open(page, way, way));
    }
    application.faults.failsSignIn = true;
    await expectRefused(page, await open(page, 'room', 'failed sign-in'));
    application.faults.failsSignIn = false;
    await signIn('anonymous');
    await expectRefused(page, await open(page, 'invite', 'anonymous'));
    await page.close();

    await signIn('bob');
    const ofBob = await context.newPage();
    expect(await open(ofBob, 'room', 'as a reader')).toBe('open');
    await expect.poll(() => ofBob.evaluate(() => group.me)).toMatchObject({ id: 'bob', role: 'reader' });
    expect(await notes()).toEqual(['ann: first']);
  });

  test(`G2 G3 outboxes wait for the user and the role in ${build} @long`, async ({
    context,
    page,
    harness,
    profile,
  }) => {
    await using application = await startApplication(context, harness, profile, build);
    const { signIn, open, notes, roles } = application;
    const pending = (): Promise<number> => page.evaluate(() => group.pending.length);
    /** Fills the outboxes of two tabs while nobody is signed in, and closes the second. */
    const queue = async (): Promise<void> => {
      await signIn('nobody');
      const closed = await context.newPage();
      for (const tab of [page, closed]) {
        expect(await open(tab, 'id', 'queued')).toBe('open');
        await expect.poll(() => tab.evaluate(() => group.pending)).toMatchObject([{ isPersisted: true }]);
      }
      await closed.evaluate(() => group.close());
      await expect.poll(pending).toBe(2);
      await closed.close();
      await page.evaluate(() => group.close());
    };
    await signIn('ann');
    await open(page, 'room', 'first');
    await expect.poll(notes).toHaveLength(1);
    await queue();
    await signIn('ann');
    await open(page, 'id', 'queued');
    await expect.poll(notes).toHaveLength(4);
    await expect.poll(pending).toBe(0);

    await queue();
    await signIn('bob');
    await expectRefused(page, await open(page, 'id', 'queued'));
    await page.goto('about:blank');
    roles.set('ann', 'reader');
    await signIn('ann');
    await open(page, 'id', 'queued');
    await expect.poll(() => page.evaluate(() => group.me?.role)).toBe('reader');
    await expect.poll(pending).toBe(0);
    expect(await notes()).toHaveLength(4);
  });
}
