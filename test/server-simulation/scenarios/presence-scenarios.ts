/** Scripted runs in which pages share presence with and without direct links. They need a seed that has accounts. */
import { isDeepStrictEqual } from 'node:util';
import { GroupReplica } from '../../../src/host/group-replica.ts';
import type { GroupMessage } from '../../../src/transport/messages.ts';
import type { Page } from '../page.ts';
import { type Scenario, waitFor } from './scenarios.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { remove } from '../steps/account-steps.ts';

type Reach = 'direct' | 'blocked' | 'no WebRTC';

/** The pages of a scenario, and the values that they must see of each other. */
class Audience {
  readonly #stage: Stage;
  readonly #site: Site;
  readonly #values = new Map<Page, number>();
  #lastValue = 0;
  /** Whether a fault explains that a published value disappears. */
  mayFlicker = false;

  constructor(stage: Stage, site: Site) {
    this.#stage = stage;
    this.#site = site;
    for (const page of stage.pagesOf(site)) stage.close(page, 'leaves');
  }

  async visit(role: 'editor' | 'reader', reach: Reach): Promise<Page> {
    const browser = await this.#stage.newBrowser(true);
    browser.hasWebRtc = reach !== 'no WebRTC';
    browser.computer.blocksWebRtc = reach === 'blocked';
    this.#stage.signIn(browser, this.#site.accounts?.register(role) ?? '');
    return this.openTab(browser);
  }

  async openTab(browser: Page['browser']): Promise<Page> {
    const stage = this.#stage;
    const page = stage.open(this.#site, browser, this.#site.nameLink);
    await waitFor(stage, `${page.name} has joined`, () => page.group !== null);
    page.group?.presence.on('leave', ({ member }) => {
      const publisher = [...this.#values.keys()].find((each) => tabOf(each) === member);
      if (publisher === undefined || !this.#values.has(page) || this.mayFlicker) return;
      stage.report.fail('liveness', `${page.name} has lost the presence of ${publisher.name}`);
    });
    return page;
  }

  async publish(...pages: readonly Page[]): Promise<void> {
    for (const page of pages) {
      const value = ++this.#lastValue;
      this.#values.set(page, value);
      await page.call((group) => {
        group.presence.set(value);
        return Promise.resolve();
      });
    }
  }

  /** Expects the value of a page to disappear. */
  forget(page: Page): void {
    this.#values.delete(page);
  }

  /** Waits until the viewers list exactly the latest values, each with its user. */
  async agree(withinMs: number, viewers: readonly Page[] = [...this.#values.keys()]): Promise<void> {
    const { scheduler, report } = this.#stage;
    const expected = [...this.#values].map(([{ browser }, value]) => `${browser.user} ${value}`).sort();
    const seenBy = ({ group }: Page): string[] =>
      (group?.presence.all ?? []).map(({ user, value }) => `${user} ${String(value)}`).sort();
    const differs = (page: Page): boolean => !isDeepStrictEqual(seenBy(page), expected);
    await scheduler.until(() => !viewers.some(differs), withinMs);
    for (const page of viewers.filter(differs)) {
      report.fail('liveness', `${page.name} sees ${seenBy(page).join()} instead of ${expected.join()}`);
    }
  }
}

const tabOf = ({ group }: Page) => group?.presence.all.find(({ isSelf }) => isSelf)?.member;

function networkingOf({ name, group }: Page): GroupReplica['connections'] {
  const replica = group?.control.replica();
  if (!(replica instanceof GroupReplica)) throw new Error(`${name} has no group`);
  return replica.connections;
}

/** Fails the run if the server relays a value to a page from now on. */
function forbidRelay({ report }: Stage, page: Page): void {
  const networking = networkingOf(page);
  const dispatch = networking.dispatch.bind(networking);
  networking.dispatch = (link, message) => {
    if (message.kind === 'RelayedPresence') report.fail('liveness', `the server relays to the linked ${page.name}`);
    return dispatch(link, message);
  };
}

async function hibernateIfPossible(stage: Stage, page: Page): Promise<void> {
  if (stage.plan.server.hibernateAfterMs === undefined) return;
  await waitFor(stage, 'the name hibernates', () => page.group?.status().server?.isHibernating === true);
  // A change before the slowest page has been told would wake the server (Z4).
  await stage.scheduler.sleep(500);
}

const changeLinks: Scenario = async (stage, site) => {
  const { scheduler, dice, report } = stage;
  const audience = new Audience(stage, site);
  const ann = await audience.visit('editor', 'direct');
  const bob = await audience.visit('reader', 'blocked');
  for (const isBlocked of [true, false, true, false]) {
    report.tell(`WebRTC is ${isBlocked ? 'blocked' : 'open'}`);
    bob.browser.computer.blocksWebRtc = isBlocked;
    const isLinked = (): boolean =>
      ann.group?.status().link.connected.some((id) => id === bob.group?.memberId) === true;
    for (let left = dice.between(1, 6); left > 0; left--) {
      await audience.publish(dice.pick([ann, bob]));
      await scheduler.sleep(dice.duration(1, 3000));
    }
    await waitFor(stage, 'the direct link follows', () => isLinked() !== isBlocked);
    await audience.publish(ann, bob);
    await audience.agree(8000);
    if (isBlocked) await scheduler.sleep(35_000);
    else await hibernateIfPossible(stage, ann);
  }
  await scheduler.sleep(1000);
  forbidRelay(stage, bob);
  const wakeUps = report.counts['name woken by a page'];
  await audience.publish(ann, bob);
  if (await scheduler.until(() => report.counts['name woken by a page'] !== wakeUps, 15_000)) {
    report.fail('liveness', 'the presence of linked pages wakes the server');
  }
  await audience.agree(1);
};

const moveCursors: Scenario = async (stage, site) => {
  const { scheduler, report, plan } = stage;
  const audience = new Audience(stage, site);
  const ann = await audience.visit('editor', 'direct');
  const bob = await audience.visit('reader', 'direct');
  const { links } = networkingOf(ann);
  const sendOver = links.sendOver.bind(links);
  let sent = 0;
  links.sendOver = (link, message, ...rest) => {
    if (message.kind === 'Presence' && link.isServerLink === true) sent++;
    return sendOver(link, message, ...rest);
  };
  const move = async (ms: number): Promise<void> => {
    const end = scheduler.now + ms;
    while (scheduler.now < end) {
      await audience.publish(ann, bob);
      await scheduler.sleep(100);
    }
  };
  const checkUnrelayed = async (): Promise<void> => {
    await move(15_000);
    sent = 0;
    await move(12_000);
    if (sent > 0) report.fail('liveness', `${sent} presence values of linked pages reach the server`);
    if (plan.server.hibernateAfterMs !== undefined && ann.group?.status().server?.isHibernating !== true) {
      report.fail('liveness', 'the presence of linked pages keeps the server awake');
    }
  };
  await checkUnrelayed();
  const cat = await audience.visit('reader', 'no WebRTC');
  await audience.agree(3000, [ann, bob, cat]);
  stage.close(cat, 'leaves');
  await checkUnrelayed();
};

const comeAndGo: Scenario = async (stage, site) => {
  const { scheduler, server } = stage;
  const audience = new Audience(stage, site);
  const ann = await audience.visit('editor', 'direct');
  const bob = await audience.visit('editor', 'no WebRTC');
  const cat = await audience.visit('reader', 'no WebRTC');
  await hibernateIfPossible(stage, ann);
  await audience.publish(ann);
  await audience.agree(5000, [bob, cat]);
  const secondTab = await audience.openTab(bob.browser);
  await audience.publish(bob, cat, secondTab);
  await audience.agree(5000);

  audience.forget(bob);
  stage.close(bob, 'leaves');
  await audience.agree(1000);
  await scheduler.sleep(12_000);

  audience.mayFlicker = true;
  server.trouble(0);
  await server.whileDown(() => audience.publish(ann, cat, secondTab));
  await audience.agree(60_000);
  audience.mayFlicker = false;

  audience.forget(secondTab);
  secondTab.process.stall(60_000);
  await audience.agree(16_000);
  audience.forget(cat);
  if (site.accounts !== null) remove(stage, site, site.accounts, cat.browser.user ?? '');
  await audience.agree(3000);
};

const publishForAnother: Scenario = async (stage, site) => {
  const audience = new Audience(stage, site);
  const ann = await audience.visit('editor', 'direct');
  const bob = await audience.visit('editor', 'no WebRTC');
  const cat = await audience.visit('editor', 'direct');
  await audience.publish(ann, bob, cat);
  await stage.scheduler.sleep(5000);
  const tab = tabOf(bob);
  if (tab === undefined) throw new Error('a page has no presence');
  const { links } = networkingOf(cat);
  const fields = { run: 2 ** 50, version: 1, ttlMs: 30_000, value: Uint8Array.of(99) };
  cat.process.later(() => {
    for (const { link, admission } of links) {
      const messages: GroupMessage[] = [
        { kind: 'Presence', from: tab, to: admission.tab, ...fields },
        { kind: 'RelayedPresence', tab, ...fields },
        { kind: 'PresenceRoute', tab, step: 'withdraw' },
      ];
      for (const message of messages) links.sendOver(link, message, 'control');
    }
  });
  await stage.scheduler.sleep(4000);
  await audience.agree(1);
};

/** By name. */
export const presenceScenarios: Readonly<Record<string, Scenario>> = {
  'U1 presence stays while a direct link comes and goes, and linked pages let the server hibernate': changeLinks,
  'U1 relayed presence follows a wake-up, a tab failover, a restart, a frozen tab and a removal': comeAndGo,
  'U3 presence reaches the server only while a page needs the relay': moveCursors,
  "U2 a page cannot replace or remove another user's presence": publishForAnother,
};
