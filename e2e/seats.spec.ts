/** The seats example, created, released and served by workerd: its only owner loses her browser, and returns. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { type CreatedProject, createProject } from './created-project.ts';
import { DeployedProject } from './deployed-project.ts';
import { test as base, expect } from './fixtures.ts';
import { type Engine, SeatsUser } from './seats-user.ts';

type Open = (engine: Engine, link: string) => Promise<SeatsUser>;

const test = base.extend<{ open: Open }>({
  async open({ profile }, use) {
    const users: SeatsUser[] = [];
    await use(async (engine, link) => {
      const user = await SeatsUser.launch(engine, mkdtempSync(join(profile, 'user-')));
      users.push(user);
      await user.browser.go(link);
      return user;
    });
    for (const user of users) await user.browser.close();
  },
});

/** Ann creates an event, and saves her personal link when the sync status asks. Returns that link. */
async function createEvent(ann: SeatsUser): Promise<string> {
  await ann.submit('New event', 'Film night', 'Create');
  await ann.reads('Create my link');
  await ann.browser.inspect?.('new-event');
  await ann.submit('Your name', 'Ann', 'Save');
  await ann.book('A1');
  await ann.click('Create my link');
  const link = await ann.link('textarea');
  await ann.browser.inspect?.('personal-link');
  await ann.click('I have saved it');
  return link;
}

async function invite(
  ann: SeatsUser,
  name: string,
  seat: string,
  open: Open,
  engine: Engine = 'Chromium',
): Promise<SeatsUser> {
  const guest = await open(engine, await ann.link('input'));
  await guest.submit('Your name', name, 'Save');
  await guest.book(seat);
  await ann.click('Seats');
  await ann.reads(`${seat} ${name}`);
  return guest;
}

/** Uses no mouse, because `click` checks its effect in the page, which a valid link replaces. */
async function paste(user: SeatsUser, text: string): Promise<void> {
  await user.reads('Paste a link');
  const submit = ([value]: string[] = []): void => {
    const field = document.querySelector('textarea');
    Object.assign(field ?? {}, { value });
    setTimeout(() => field?.form?.requestSubmit());
  };
  await user.browser.evaluate(submit, [text]);
}

async function confirmLink(ann: SeatsUser): Promise<void> {
  await ann.reads('Use this browser as Ann?');
  expect(await ann.browser.evaluate(() => location.hash)).toBe('');
  await ann.browser.inspect?.('confirmation');
  await ann.click('Use this browser as Ann');
}

/** Ann opens the event again without her link, and does what only an owner may. */
async function expectOwner(ann: SeatsUser, address: string, open: Open): Promise<void> {
  await ann.browser.go(address);
  await ann.reads('Film night');
  await ann.browser.inspect?.('my-events');
  await ann.click('Film night');
  await ann.click('Share');
  await ann.click('Create a link');
  await invite(ann, 'Cy', 'C4', open);
  for (const [page, text] of [
    ['Seats', 'A1 You'],
    ['Share', 'Copy'],
    ['Members', /Ann \(you\).*Ben.*Remove Cy/],
    ['Devices', /Another browser.*Personal link.*This browser/],
  ] as const) {
    await ann.click(page);
    await ann.reads(text);
    await ann.browser.inspect?.(page.toLowerCase());
  }
}

for (const worker of ['signaling', 'hosting'] as const) {
  test.describe(`on the ${worker} Worker`, () => {
    let project: CreatedProject;
    let site: DeployedProject;

    test.beforeAll(async () => {
      project = await createProject('--example', 'seats', ...(worker === 'hosting' ? ['--hosted'] : []));
      site = await DeployedProject.open(project);
      // The Worker names a public STUN server.
      site.edit('src/group.ts', "() => fetch('/ice-servers').then((response) => response.json())", '[]');
      await site.deploy();
    });

    test.afterAll(async () => {
      await site.stop();
      project.remove();
    });

    for (const engine of ['Chromium', 'Firefox'] as const) {
      for (const order of worker === 'hosting' ? ['last'] : ['last', 'first']) {
        test(`the only owner leaves ${order}, loses her browser, and returns in ${engine} @long`, async ({ open }) => {
          const lost = await open(engine, site.address);
          const link = await createEvent(lost);
          await lost.click('Share');
          const ben = await invite(lost, 'Ben', 'A2', open);
          const eventAddress = await ben.browser.evaluate(() => location.href);
          await lost.click('Devices');
          await lost.reads('Personal link Ready to use');

          // A booking proves that whoever stays can write alone.
          const [leaving, staying] = order === 'last' ? [ben, lost] : [lost, ben];
          await leaving.browser.go('about:blank');
          await staying.book('A3');
          await lost.browser.close();

          const needsRecovery = worker === 'signaling' && order === 'last';
          if (needsRecovery) await ben.browser.go(eventAddress);
          const ann = await open(engine, link);
          await confirmLink(ann);
          if (needsRecovery) {
            await ann.reads(/Ben.*lost.*removed/);
            await ann.browser.inspect?.('recovery');
            await ann.click('Continue with this data');
          }
          // Without a server, only the lost browser had her last booking.
          const lastBooker = order === 'last' ? 'You' : 'Ben';
          await ann.reads(`A1 You A2 Ben A3 ${needsRecovery ? 'Free' : lastBooker}`);
          await ann.book('B1');

          if (worker === 'hosting') await ben.browser.go(eventAddress);
          if (needsRecovery) await ben.click('Open again');
          await ben.reads(/A1 Ann A2 You.*B1 Ann/);
          await ben.book('B2');
          await ann.reads('B2 Ben');
          await expectOwner(ann, site.address, open);
        });
      }
    }

    for (const engine of ['Chromium', 'Firefox'] as const) {
      test(`the owner pastes her link on a shared ${engine}, and signs out for the next person @long`, async ({
        open,
      }) => {
        const ann = await open('Chromium', site.address);
        const link = await createEvent(ann);
        await ann.click('Share');
        const invitation = await ann.link('input');

        const shared = await open(engine, link.slice(0, -60));
        await shared.reads('Your personal link is incomplete. Copy the whole link');
        await shared.browser.inspect?.('cut-link');
        await paste(shared, link.slice(0, 30));
        await shared.reads('This invite link is not valid.');
        await shared.browser.inspect?.('bad-paste');
        await paste(shared, ` ${link.replace('/events/', '/shows/').replaceAll(/.{1,72}/g, '>> $&\r\n')} `);
        await confirmLink(shared);
        await shared.reads('A1 You');

        await shared.click('My events');
        await shared.reads('Film night');
        await shared.browser.inspect?.('shared-computer');
        await shared.browser.evaluate(() => void (globalThis.confirm = () => true));
        await shared.click('Sign out');
        await shared.reads(/no events yet.*You have signed out/);
        await shared.browser.inspect?.('signed-out');
        await shared.browser.go(invitation);
        await shared.submit('Your name', 'Ben', 'Save');
        await shared.book('A2');
        await ann.click('Seats');
        await ann.reads('A1 You A2 Ben');
      });
    }

    if (worker === 'signaling') {
      for (const engine of ['Chromium', 'Firefox'] as const) {
        test(`the list in ${engine} sends waiting bookings, and an only owner is warned @long`, async ({ open }) => {
          const ann = await open('Chromium', site.address);
          await createEvent(ann);
          await ann.click('Share');
          const ben = await invite(ann, 'Ben', 'A2', open, engine);
          const eventAddress = await ben.browser.evaluate(() => location.href);
          await ben.browser.go('about:blank');
          await ann.book('B1');
          await ann.click('My events');

          await ben.browser.go(eventAddress);
          for (const seat of ['B1', 'B2']) await ben.click(`${seat} Free`);
          await ben.reads('2 unsaved changes');
          await ben.click('My events');
          await ben.reads('Unsaved changes: 2');
          await ann.click('Film night');
          await ann.reads('B1 You B2 Ben');
          await ben.reads('Unsaved changes: 1 Refused: 1');
          await ben.browser.inspect?.('refused-booking');
          await ben.click('Film night');
          await ben.reads('Book B1');
          await ann.book('B3');

          const cy = await open(engine, site.address);
          await cy.submit('New event', 'Picnic', 'Create');
          await cy.reads('Create my link');
          await cy.click('My events');
          await cy.browser.evaluate(() => {
            globalThis.confirm = (question = '') => !(document.title = question).includes('anyway');
          });
          await cy.click('Delete my copy');
          await expect.poll(() => cy.browser.evaluate(() => document.title)).toContain('it ends for good');
        });
      }
    }

    test('the project passes its own tests @long', async () => {
      const output = await project.run('npm', 'test');
      expect(output).toMatch(/^\s*Tests\s+\d+ passed \(\d+\)$/m);
      expect(output).toMatch(/^\s*\d+ passed \([\d.]+m?s?\)$/m);
    });
  });
}
