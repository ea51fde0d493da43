/** Days of a site on a Worker. Each story returns what it has observed, and a test judges that. */
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { type HostingWorkerOptions, hostingWorker } from '../../../src/server/edge/index.ts';
import { signalingWorker } from '../../../src/server/edge/signaling/index.ts';
import type { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { type RelayedStories, relayedStories } from './relayed-stories.ts';
import { type RollbackStories, rollbackStories } from './rollback-stories.ts';
import { origin } from './simulated-object.ts';
import { hourMs, machine, minuteMs, office, Site, type Visitor, type VisitorOptions } from './site.ts';

export type Stranding =
  | 'maxGroups'
  | 'maxGroupBytes'
  | 'deletion'
  | 'link to a deleted group'
  | 'lost storage'
  | 'absent creator'
  | 'missing invite'
  | 'halt';

/** The office's messages in a minute in which a mouse moves, and how long the last position then takes to arrive. */
interface Pointing {
  readonly messages: number;
  readonly delayMs: number;
}

type Story<Result, Argument = undefined> = (scheduler: Scheduler, argument: Argument) => Promise<Result>;
type Numbers<Name extends string> = Record<Name, number>;

export interface Stories extends RelayedStories, RollbackStories {
  readonly workingDay: Story<
    { cards: string[]; hourly: number[] } & Numbers<'falseLeaves' | 'latestMs' | 'joinMs' | 'leaveMs'>,
    Numbers<'fromHour' | 'hours'>
  >;
  readonly idleDay: Story<{ isAwake: boolean; card: string } & Numbers<'shown' | 'leaveMs' | 'remaining'>>;
  readonly lateEvening: Story<
    Record<'connected' | 'restarted' | 'woken' | 'nextDay', Pointing> & Numbers<'hibernatesMs'>
  >;
  readonly criticalShare: Story<{ card: string } & Numbers<'awake' | 'latestMs'>>;
  readonly watchingOffice: Story<Pointing>;
  readonly signalingOnly: Story<Numbers<'usual' | 'low' | 'linkedMs'>>;
  readonly strandedTab: Story<
    { before: object; during: object; awake: number; hostedMs: number | undefined; card: string },
    Stranding
  >;
}

const home = '198.51.100.1';
/** The default share of an address, in requests. */
const defaultShare = 10_000;

const hostingSite = (scheduler: Scheduler, options?: HostingWorkerOptions<unknown>): Site =>
  new Site(scheduler, () => hostingWorker(options));

const withShare = (requests: number): HostingWorkerOptions<unknown> => ({
  limits: { maxDailyRequestsPerAddress: requests },
});

const isHosted = ({ board }: Visitor): boolean => board.status().server?.isHosted === true;

async function hostedBoard(site: Site, options?: VisitorOptions): Promise<Visitor> {
  const creator = await site.create(options);
  await site.timeUntil(() => isHosted(creator), minuteMs);
  await creator.addCard();
  await creator.point(0);
  return creator;
}

async function joinAll(site: Site, creator: Visitor, count: number, options?: VisitorOptions): Promise<Visitor[]> {
  const visitors: Visitor[] = [];
  while (visitors.length < count) {
    const visitor = await site.join(creator, options);
    await visitor.point(0);
    visitors.push(visitor);
  }
  return visitors;
}

/** Spends a part of the office's share with plain requests. */
async function spend(site: Site, requests: number): Promise<void> {
  for (let i = 0; i < requests; i++)
    await site.object.request('/ice-servers', { headers: { 'cf-connecting-ip': office } });
}

async function pointForMinute(site: Site, mover: Visitor, viewer: Visitor): Promise<Pointing> {
  const stop = await mover.moveMouse();
  const messages = await site.messagesIn(minuteMs);
  const x = stop();
  return { messages, delayMs: await site.timeUntil(() => viewer.cursorOf(mover) === x, minuteMs) };
}

/** Returns the part of a period in which the object is awake, after it has had the time to hibernate. */
async function awakePart(site: Site): Promise<number> {
  // The object asks its pages after ten idle minutes, and again after ten more.
  await site.timeUntil(() => !site.object.isAwake, 25 * minuteMs);
  const periodMs = 11 * minuteMs;
  const before = site.object.awakeMs;
  await site.sleep(periodMs);
  return (site.object.awakeMs - before) / periodMs;
}

const guarded = defineMachine({
  name: 'board',
  initial: 0,
  may: 'editor',
  apply: (cards: number, _card: string) => ({ state: cards + 1, result: cards + 1 }),
});

/** Its state is as large as its last command. */
const note = defineMachine({
  name: 'note',
  initial: '',
  apply: (_text: string, text: string) => ({ state: text, result: 0 }),
});

/** Ways to leave a tab that the server cannot serve. Each returns that tab, and may return a way out. */
const strandings: Record<Stranding, (site: Site) => Promise<{ tab: Visitor; remedy?: () => Promise<unknown> }>> = {
  async maxGroups(site: Site) {
    const other = await hostedBoard(site);
    const tab = await site.create();
    await tab.addCard();
    return { tab, remedy: () => site.delete(other) };
  },

  async maxGroupBytes(site: Site) {
    const address = await site.serverAddress();
    const tab = await site.visit((host) => host.create(note, address) as never);
    await site.timeUntil(() => isHosted(tab), minuteMs);
    await tab.addCard('x'.repeat(60_000));
    return { tab, remedy: () => tab.addCard('small') };
  },

  async deletion(site: Site) {
    const tab = await hostedBoard(site);
    await site.delete(tab);
    await tab.addCard();
    return { tab };
  },

  async 'link to a deleted group'(site: Site) {
    const creator = await hostedBoard(site);
    await creator.tab.close();
    await site.delete(creator);
    return { tab: await site.join(creator) };
  },

  async 'lost storage'(site: Site) {
    const tab = await hostedBoard(site);
    site.object.loseStorage();
    await tab.addCard();
    return { tab };
  },

  async 'absent creator'(site: Site) {
    const creator = await site.create();
    await creator.tab.close();
    return { tab: await site.join(creator) };
  },

  async 'missing invite'(site: Site) {
    const address = await site.serverAddress();
    const owner = await site.visit((host) => host.create(guarded, address));
    const { invite } = owner.board;
    owner.tab.crash();
    return { tab: await site.visit((host) => host.join(guarded, invite)) };
  },

  async halt(site: Site) {
    const next = defineMachine({
      name: 'board',
      version: 2,
      initial: 0,
      previous: machine,
      migrate: (cards: number) => cards,
      apply: (cards: number, _card: string) => ({ state: cards + 1, result: cards + 1 }),
    });
    const address = await site.serverAddress();
    const newer = await site.visit((host) => host.create(next, address));
    await site.timeUntil(() => isHosted(newer), minuteMs);
    await newer.addCard();
    const tab = await site.join(newer);
    await tab.addCard();
    await newer.tab.close();
    return { tab };
  },
};

export const stories: Stories = {
  ...relayedStories,
  ...rollbackStories,

  /** Ten tabs at one address have no direct links, and one mouse moves without a pause. */
  async workingDay(scheduler: Scheduler, { fromHour, hours }: { fromHour: number; hours: number }) {
    const site = hostingSite(scheduler);
    await site.sleepUntil(fromHour);
    const mover = await hostedBoard(site);
    const others = await joinAll(site, mover, 9);
    const [viewer, leaver] = others as [Visitor, Visitor];
    let leaves = 0;
    await viewer.run(({ presence }) => presence.on('leave', () => leaves++));
    const stop = await mover.moveMouse();
    const cards: string[] = [];
    const hourly: number[] = [];
    for (let hour = 0; hour < hours; hour++) {
      hourly.push(await site.messagesIn(hourMs - minuteMs));
      cards.push(await viewer.addCard());
    }
    await site.sleep(hours * minuteMs);
    const falseLeaves = leaves;
    for (const visitor of [mover, ...others]) cards.push(await visitor.addCard());
    const x = stop();
    const latestMs = await site.timeUntil(() => others.every((other) => other.cursorOf(mover) === x), minuteMs);
    const [newcomer] = (await joinAll(site, mover, 1)) as [Visitor];
    const haveMet = (): boolean => viewer.cursorOf(newcomer) === 0 && newcomer.cursorOf(mover) === x;
    const joinMs = await site.timeUntil(haveMet, minuteMs);
    leaver.tab.crash();
    const leaveMs = await site.timeUntil(() => leaves > falseLeaves, minuteMs);
    return { cards, hourly, falseLeaves, latestMs, joinMs, leaveMs };
  },

  /** Ten tabs with presence and without direct links stay open, and nobody uses them. */
  async idleDay(scheduler: Scheduler) {
    const site = hostingSite(scheduler);
    await site.sleepUntil(0);
    const creator = await hostedBoard(site);
    const [leaver] = (await joinAll(site, creator, 9)) as [Visitor];
    await joinAll(site, creator, 1, { address: home });
    await site.sleep(3 * hourMs);
    const shown = creator.board.presence.others.length;
    const isAwake = site.object.isAwake;
    leaver.tab.crash();
    const leaveMs = await site.timeUntil(() => creator.board.presence.others.length < shown, minuteMs);
    await site.sleep(minuteMs);
    return { shown, isAwake, leaveMs, remaining: creator.board.presence.others.length, card: await creator.addCard() };
  },

  /** Two tabs connect when most of the share is gone, and stay through a restart, a hibernation and midnight. */
  async lateEvening(scheduler: Scheduler) {
    const site = hostingSite(scheduler);
    await site.sleepUntil(23);
    await spend(site, 0.6 * defaultShare);
    const mover = await hostedBoard(site);
    const [viewer] = (await joinAll(site, mover, 1)) as [Visitor];
    const connected = await pointForMinute(site, mover, viewer);
    site.object.restart();
    await site.sleep(30_000);
    const restarted = await pointForMinute(site, mover, viewer);
    const hibernatesMs = await site.timeUntil(() => !site.object.isAwake, 25 * minuteMs);
    await site.sleep(minuteMs);
    const woken = await pointForMinute(site, mover, viewer);
    await site.sleepUntil(0.01);
    return { connected, restarted, hibernatesMs, woken, nextDay: await pointForMinute(site, mover, viewer) };
  },

  /** A mouse moves when almost nothing of the share is left. */
  async criticalShare(scheduler: Scheduler) {
    const site = hostingSite(scheduler, withShare(2000));
    await site.sleepUntil(22);
    const mover = await hostedBoard(site);
    const [viewer] = (await joinAll(site, mover, 1)) as [Visitor];
    await spend(site, 1770);
    const stop = await mover.moveMouse();
    const awake = await awakePart(site);
    const card = await viewer.addCard();
    await site.sleep(25 * minuteMs);
    const x = stop();
    await site.sleepUntil(0);
    return { awake, card, latestMs: await site.timeUntil(() => viewer.cursorOf(mover) === x, minuteMs) };
  },

  /** The office only watches a mouse at another address, and only answers or offers links that fail. */
  async watchingOffice(scheduler: Scheduler) {
    const site = hostingSite(scheduler);
    const mover = await hostedBoard(site, { address: home });
    await joinAll(site, mover, 3, { address: home });
    await spend(site, 0.5 * defaultShare);
    const [viewer] = (await joinAll(site, mover, 2)) as [Visitor];
    await site.sleep(2 * minuteMs);
    return pointForMinute(site, mover, viewer);
  },

  /** Five tabs on the signaling Worker cannot link, until the firewall opens. */
  async signalingOnly(scheduler: Scheduler) {
    const site = new Site(scheduler, () => signalingWorker());
    await site.sleepUntil(23);
    const creator = await site.visit((host) => host.create(machine, `${origin.replace('http', 'ws')}/signaling`));
    const others = await joinAll(site, creator, 4);
    await site.sleep(2 * minuteMs);
    const usual = await site.messagesIn(10 * minuteMs);
    await spend(site, 0.6 * defaultShare);
    await site.sleep(2 * minuteMs);
    const low = await site.messagesIn(32 * minuteMs);
    await site.sleepUntil(23.99);
    for (const { browser } of [creator, ...others]) browser.computer.blocksWebRtc = false;
    const linkedMs = await site.timeUntil(
      () => others.every((other) => other.board.status().quorum.reached),
      5 * minuteMs,
    );
    return { usual: usual / 10, low: low / 32, linkedMs };
  },

  /** A hosted board is idle beside a tab that the server cannot serve. */
  async strandedTab(scheduler: Scheduler, stranding: Stranding) {
    const site = hostingSite(scheduler, { maxGroups: 2, maxGroupBytes: 50_000 });
    const early = stranding === 'lost storage' ? null : await hostedBoard(site);
    const { tab, remedy } = await strandings[stranding](site);
    const hosted = early ?? (await hostedBoard(site));
    const view = (): Promise<object> =>
      tab.run((board) => {
        const { cause, problem, server } = board.status();
        return { cause: cause?.kind, problem, isHosted: server?.isHosted };
      });
    await site.sleep(3 * minuteMs);
    const before = await view();
    const awake = await awakePart(site);
    const during = await view();
    await remedy?.();
    const hostedMs = remedy && (await site.timeUntil(() => isHosted(tab), 2 * minuteMs));
    return { before, awake, during, hostedMs, card: await hosted.addCard() };
  },
};
