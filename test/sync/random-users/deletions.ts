/** The steps that delete data or roll it back. Each says which texts must then be gone, and which must not. */
import type { Auditor } from './auditor.ts';
import type { BrowserProfile } from './browser-profile.ts';
import type { Written } from './ledger.ts';
import { textsOf } from './list.ts';
import type { Backup } from './site.ts';
import type { UserActions } from './user-actions.ts';
import type { World } from './world.ts';

const dayMs = 86_400_000;

const textsIn = (written: readonly Written[]): string[] => written.map(({ text }) => text);

export class Deletions {
  readonly #world: World;
  readonly #auditor: Auditor;
  readonly #actions: UserActions;
  /** When the latest rollback ended, and the newest backup before it. */
  #rollback: { readonly at: number; readonly undo: Backup } | null = null;

  constructor(world: World, auditor: Auditor, actions: UserActions) {
    this.#world = world;
    this.#auditor = auditor;
    this.#actions = actions;
  }

  get hasRolledBack(): boolean {
    return this.#rollback !== null;
  }

  async rollBack(undoesLast: boolean): Promise<void> {
    const { ledger, site, dice, scheduler, profiles } = this.#world;
    await this.#everybodyWrites();
    const backups = site.backups();
    const newest = backups.at(-1);
    const backup = undoesLast ? this.#rollback?.undo : dice.pick(backups.slice(-4));
    if (backup === undefined || newest === undefined) return;
    for (const profile of profiles) this.#actions.notePlaces(profile);
    ledger.tell(`the operator restores the backup of ${(backup.createdAt / 1000).toFixed(3)}`);
    ledger.count(undoesLast ? 'undone rollback' : this.hasRolledBack ? 'repeated rollback' : 'rollback');
    await site.rollBack(backup);
    this.#rollback = { at: scheduler.now, undo: newest };
    for (const erasure of ledger.erasures) erasure.isUndone ||= backup.createdAt <= erasure.endedAt;
    await this.#someCatchUp();
  }

  async erase(): Promise<void> {
    const { ledger, site, dice, scheduler, profiles, users } = this.#world;
    await this.#everybodyWrites();
    const user = dice.pick(users);
    users[users.indexOf(user)] = `user-${users.length + ledger.erasures.length + 1}-`;
    ledger.erasedUsers.add(user);
    for (const profile of profiles) this.#actions.notePlaces(profile);
    const atRest = ledger.all.filter(({ place }) => place !== 'sending');
    for (const written of ledger.all) if (written.senders.has(user)) written.released ??= 'its user is erased';
    const startedAt = scheduler.now;
    ledger.tell(`the backend erases ${user}`);
    ledger.count(this.hasRolledBack ? 'erasure after a rollback' : 'erasure');
    await site.propose({ op: 'purge', user });
    await site.inBackend((group) => group.users.erase(user));
    const shared = textsOf(await site.read());
    const texts = new Set(textsIn(atRest).filter((text) => !shared.includes(text)));
    ledger.erasures.push({ startedAt, endedAt: scheduler.now, texts, isUndone: false });
    await this.#someCatchUp();
  }

  /** Leaves something to lose. */
  async #everybodyWrites(): Promise<void> {
    const { tabs, scheduler, dice } = this.#world;
    for (const tab of tabs) if (tab.isAlive && tab.isRunning) await this.#actions.submit(tab);
    await scheduler.sleep(dice.between(0, 400));
  }

  async #someCatchUp(): Promise<void> {
    const { profiles, dice } = this.#world;
    await Promise.all(profiles.filter(() => dice.chance(0.6)).map((profile) => this.#actions.catchUp(profile)));
    await this.#auditor.auditAll();
  }

  async signOut(profile: BrowserProfile): Promise<void> {
    const world = this.#world;
    const { ledger, site, dice } = world;
    const discard = dice.chance(0.6);
    const target = dice.chance(0.5) ? { id: site.id } : { server: site.address };
    const tab = dice.pick(world.tabsOf(profile)) ?? world.newTab(profile);
    await this.#auditor.audit(profile);
    const error = await tab.run(({ signOut }) => signOut({ ...target, discard }).catch(String));
    ledger.tell(`${tab.name} signs out${discard ? ' and discards' : ''}: ${error ?? 'done'}`);
    ledger.count(error === undefined ? 'sign-out' : 'refused sign-out');
    if (error === undefined) {
      this.#auditor.expectGone('remains after a sign-out', await profile.rows(), ledger.texts, profile.name);
      this.#auditor.release(profile, 'its user has signed out');
      profile.user = dice.pick(world.users);
    } else if (discard) ledger.fail('error', error);
    await this.#auditor.auditAll();
  }

  /** The next user signs in without a sign-out. The previous user's tabs stay open. */
  async changeUser(profile: BrowserProfile): Promise<void> {
    const world = this.#world;
    const { ledger, site, dice, scheduler } = world;
    // Offline, a page cannot learn who is signed in.
    await world.untilOnline(profile);
    await this.#auditor.audit(profile);
    const sharedBefore = await site.rows();
    profile.user = dice.pick(world.users.filter((user) => user !== profile.user)) ?? profile.user;
    ledger.tell(`${profile.user} signs in on ${profile.name}`);
    ledger.count('change of user');
    this.#auditor.release(profile, 'another user has signed in');
    const tab = world.openTab(profile);
    await scheduler.until(() => !tab.isOpening, 60_000);
    if (tab.user !== profile.user) throw new Error(`${tab.name} has not opened the list as ${profile.user}`);
    const rows = await profile.rows();
    // The new user gets the group's log.
    const shared = this.#auditor.present([...sharedBefore, ...(await site.rows())]);
    const texts = ledger.texts.filter((text) => !shared.has(text));
    this.#auditor.expectGone('remains after a change of user', rows, texts, profile.name);
    await this.#actions.catchUp(profile);
  }

  /** Returns the texts that none of a browser's copies can have. */
  #outsideCopies(profile: BrowserProfile): Written[] {
    const since = this.#rollback === null ? 0 : this.#auditor.learnedAt(profile, this.#rollback.at);
    return this.#world.ledger.all.filter(({ at, place }) => at >= since || place === 'draft');
  }

  async forget(profile: BrowserProfile): Promise<void> {
    const world = this.#world;
    const { ledger, site, dice } = world;
    const last = await this.#actions.catchUp(profile);
    if (last === null) return;
    const copies = await last.run(() => last.list?.group.listCopies() ?? []);
    const inCopies = copies.flatMap(({ commands }) => commands.flatMap((each) => (each.op === 'add' ? each.text : [])));
    await world.closeTabs(profile);
    const tab = world.newTab(profile);
    const onlyUnused = dice.chance(0.4);
    if (onlyUnused) tab.window.dateOffsetMs = 2 * dayMs;
    const isForgotten = await tab.run(async ({ forgetGroup, forgetUnusedGroups }) => {
      if (onlyUnused) return (await forgetUnusedGroups({ days: 1 })).some(({ id }) => id === site.id);
      await forgetGroup(site.id);
      return true;
    });
    await tab.close();
    ledger.tell(`${tab.name} forgets ${onlyUnused ? 'unused groups' : 'the group'}: ${isForgotten}`);
    if (isForgotten) {
      ledger.count(inCopies.length > 0 ? 'forgetting a group with a copy' : 'forgetting');
      const rows = await profile.rows();
      this.#auditor.expectGone('remains after forgetting', rows, textsIn(this.#outsideCopies(profile)), profile.name);
      const stored = this.#auditor.present(rows, inCopies);
      const missing = inCopies.find((text) => !stored.has(text));
      if (missing !== undefined) ledger.fail('deleted without a promise', `forgetting, the copy with ${missing}`);
      this.#auditor.release(profile, 'the group was forgotten');
    }
    await this.#auditor.auditAll();
  }

  /** Reviews all unsaved work, which ends every copy. The browser then has only what the server has. */
  async endCopies(profile: BrowserProfile): Promise<void> {
    const { ledger, site, tabs } = this.#world;
    if ((await this.#actions.review(profile)) === null) return;
    ledger.count('review');
    // Earlier states stay.
    if (tabs.some((tab) => tab.profile === profile && tab.hasHistory)) return;
    const shared = this.#auditor.present(await site.rows());
    const dropped = textsIn(ledger.all.filter(({ text, place }) => place === 'applied' && !shared.has(text)));
    await this.#auditor.awaitCleanup(profile, dropped);
    this.#auditor.expectGone('remains after discarding the copies', await profile.rows(), dropped, profile.name);
  }

  /** Deletes the group on the server, which leaves the backups and the browsers' data. */
  async deleteGroup(): Promise<void> {
    const { ledger, site, scheduler, profiles } = this.#world;
    const shared = textsOf(await site.read());
    const before = await Promise.all(profiles.map(async (each) => this.#auditor.present(await each.rows(), shared)));
    const backups = site.backups();
    await site.deleteGroup();
    ledger.tell('the operator deletes the group');
    ledger.count('deletion on the server');
    this.#auditor.expectGone('remains after a deletion on the server', await site.rows(), ledger.texts, 'the server');
    await scheduler.sleep(1000);
    this.#auditor.expectGone('remains after a deletion on the server', await site.rows(), ledger.texts, 'the server');
    if (site.backups().length < backups.length) ledger.fail('deleted without a promise', 'a backup');
    for (const [i, profile] of profiles.entries()) {
      const after = this.#auditor.present(await profile.rows(), shared);
      const missing = [...(before[i] ?? [])].find((text) => !after.has(text));
      if (missing !== undefined) ledger.fail('deleted without a promise', `${missing} in ${profile.name}`);
    }
  }
}
