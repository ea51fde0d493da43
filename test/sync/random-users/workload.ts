/** The random steps of one seed. */
import { Auditor } from './auditor.ts';
import type { BrowserProfile } from './browser-profile.ts';
import { Deletions } from './deletions.ts';
import { textsOf } from './list.ts';
import type { Tab } from './tab.ts';
import { UserActions } from './user-actions.ts';
import type { World } from './world.ts';

interface Step {
  /** Deletions count themselves, because they know whether they have had an effect. */
  readonly name?: string;
  readonly weight: number;
  readonly run: () => unknown;
}

const steps = 30;
const maxTabs = 3;
/** The history keeps a state after a pause of 2 s. */
const historyPauseMs = 2500;

export class Workload {
  readonly #world: World;
  readonly #auditor: Auditor;
  readonly #actions: UserActions;
  readonly #deletions: Deletions;

  constructor(world: World) {
    this.#world = world;
    this.#auditor = new Auditor(world);
    this.#actions = new UserActions(world, this.#auditor);
    this.#deletions = new Deletions(world, this.#auditor, this.#actions);
  }

  async run(): Promise<void> {
    const world = this.#world;
    const { dice, ledger, scheduler, site, profiles } = world;
    ledger.tell(JSON.stringify(world.settings));
    await site.server.untilServing();
    await site.read();
    const first = profiles.map((profile) => world.openTab(profile));
    await scheduler.until(() => first.every(({ isRunning }) => isRunning), 60_000);
    for (let i = 0; i < steps; i++) {
      const profile = dice.pick(profiles);
      const tab = dice.pick(world.tabsOf(profile).filter(({ list }) => list !== null));
      const step = dice.weighted([...this.#ofSite(), ...this.#ofBrowser(profile), ...(tab ? this.#ofTab(tab) : [])]);
      if (step?.name !== undefined) ledger.count(step.name);
      await step?.run();
      await scheduler.sleep(dice.chance(0.1) ? dice.between(300, 1500) : dice.between(0, 60));
    }
    for (const profile of profiles) await this.#deletions.endCopies(profile);
    await this.#auditor.auditAll();
    if (dice.chance(0.5)) await this.#deletions.deleteGroup();
  }

  #ofSite(): Step[] {
    const deletions = this.#deletions;
    return [
      { weight: 6, run: () => deletions.rollBack(false) },
      { weight: deletions.hasRolledBack ? 3 : 0, run: () => deletions.rollBack(true) },
      { weight: deletions.hasRolledBack ? 5 : 2, run: () => deletions.erase() },
    ];
  }

  #ofBrowser(profile: BrowserProfile): Step[] {
    const world = this.#world;
    const deletions = this.#deletions;
    const tabs = world.tabsOf(profile).length;
    const isErased = world.ledger.erasedUsers.has(profile.user);
    return [
      { name: 'new tab', weight: tabs === 0 ? 60 : tabs < maxTabs ? 5 : 0, run: () => world.openTab(profile) },
      { name: 'offline period', weight: 3, run: () => this.#goOffline(profile) },
      { name: 'change of role', weight: isErased ? 0 : 2, run: () => this.#changeRole(profile.user) },
      { weight: isErased ? 30 : 2, run: () => deletions.changeUser(profile) },
      { weight: isErased ? 10 : 1.5, run: () => deletions.signOut(profile) },
      { weight: 1.5, run: () => deletions.forget(profile) },
      { weight: 1.5, run: () => deletions.endCopies(profile) },
      { weight: profile === world.profiles[0] ? 1.5 : 0, run: () => this.#readHistory(profile) },
    ];
  }

  #ofTab(tab: Tab): Step[] {
    const actions = this.#actions;
    const isStopped = tab.list?.group.status().stopped !== null;
    return [
      { name: 'submission', weight: isStopped ? 2 : 30, run: () => actions.submit(tab) },
      { name: 'draft', weight: isStopped ? 4 : 12, run: () => actions.type(tab) },
      { name: 'refusal', weight: isStopped ? 0 : 7, run: () => this.#closeBriefly(tab) },
      { name: 'reopening', weight: isStopped ? 30 : 0, run: () => tab.open() },
      { weight: 6, run: () => actions.answer(tab, false) },
      { weight: 2, run: () => actions.answer(tab, true) },
      { name: 'crash', weight: 3, run: () => this.#end(tab, 'crashes') },
      { name: 'closing a tab', weight: 3, run: () => this.#end(tab, 'closes') },
      { name: 'reload', weight: 3, run: () => this.#end(tab, 'reloads') },
    ];
  }

  async #end(tab: Tab, how: 'crashes' | 'closes' | 'reloads'): Promise<void> {
    this.#world.ledger.tell(`${tab.name} ${how}`);
    if (how === 'crashes') tab.crash();
    else await tab.close();
    if (how === 'reloads') this.#world.openTab(tab.profile, tab.hasHistory, tab.window.session);
  }

  #goOffline({ name, computer }: BrowserProfile): void {
    const { ledger, scheduler, dice } = this.#world;
    computer.offlineUntil = Math.max(computer.offlineUntil, scheduler.now + dice.duration(300, 6000));
    ledger.tell(`${name} is offline until ${(computer.offlineUntil / 1000).toFixed(3)}`);
  }

  async #changeRole(user: string): Promise<void> {
    const { ledger, site, dice } = this.#world;
    const role = dice.pick(['reader', 'editor', 'owner']);
    ledger.tell(`${user} becomes ${role}`);
    await site.inBackend((group) => group.users.setRole(user, role));
  }

  /** The page accepts a text that the group then refuses. */
  async #closeBriefly(tab: Tab): Promise<void> {
    const { site, scheduler } = this.#world;
    await Promise.all([site.propose({ op: 'close' }), this.#actions.submit(tab)]);
    await scheduler.sleep(150);
    await site.propose({ op: 'open' });
  }

  /** A tab with `history` keeps the current state, whichever tab holds the store. */
  async #readHistory(profile: BrowserProfile): Promise<void> {
    const world = this.#world;
    const { ledger, scheduler } = world;
    const other = await this.#actions.catchUp(profile);
    if (other === null) return;
    const tab = world.openTab(profile, true);
    await scheduler.until(() => tab.isRunning, 60_000);
    await this.#actions.submit(tab);
    await scheduler.sleep(historyPauseMs);
    ledger.count(other.hasHistory ? 'history' : 'history beside a tab without it');
    await tab.run(async () => {
      if (tab.list === null) throw new Error(`${tab.name} has not opened the list`);
      const { history, state } = tab.list.group;
      const kept = await Promise.all((await history.list()).map((entry) => history.read(entry)));
      const wanted = textsOf(state).join();
      if (!kept.some((each) => textsOf(each).join() === wanted)) ledger.fail('missing in the history', tab.name);
    });
  }
}
