/** Scripted changes of user, each at a moment that the random steps rarely hit. */
import assert from 'node:assert/strict';
import { Auditor } from './auditor.ts';
import type { BrowserProfile } from './browser-profile.ts';
import type { Tab } from './tab.ts';
import { UserActions } from './user-actions.ts';
import type { World } from './world.ts';

export type Race =
  | 'overtakenCall'
  | 'ownToken'
  | 'lateRequest'
  | 'lateAnswer'
  | 'simultaneousAnswers'
  | 'frozenTab'
  | 'interruptedSignIn'
  | 'haltedPage'
  | 'unsentChange'
  | 'unsentDraft';

const nextUser = 'user-3-';

/** A tab whose sign-in, or the server's answer to it, is still in the network. */
interface SigningIn {
  readonly tab: Tab;
  readonly deliver: () => void;
}

class SignInRaces implements Record<Race, () => Promise<void>> {
  readonly #world: World;
  readonly #profile: BrowserProfile;
  readonly #auditor: Auditor;
  readonly #actions: UserActions;

  constructor(world: World) {
    this.#world = world;
    this.#profile = world.profiles[0];
    this.#auditor = new Auditor(world);
    this.#actions = new UserActions(world, this.#auditor);
  }

  async overtakenCall(): Promise<void> {
    const first = await this.#open();
    await this.#actions.type(first);
    const previous = await this.#signIn();
    this.#changeUser();
    const next = await this.#signIn();
    await this.#until(() => first.list?.group.status().stopped !== null);
    assert.equal(first.list?.group.me, null);
    previous.deliver();
    await this.#until(() => !previous.tab.isOpening);
    assert.ok(previous.tab.list === null, 'the overtaken call has returned the group');
    next.deliver();
    await this.#expectNextUser(next.tab);
  }

  async ownToken(): Promise<void> {
    const { user } = this.#profile;
    const previous = await this.#signIn('answer', () => user);
    this.#changeUser();
    const next = await this.#signIn();
    previous.deliver();
    await this.#world.scheduler.sleep(100);
    next.deliver();
    await this.#until(() => !previous.tab.isOpening);
    assert.ok(previous.tab.list === null, 'the overtaken call has returned the group');
    await this.#expectNextUser(next.tab);
  }

  async lateRequest(): Promise<void> {
    const previous = await this.#signIn('request');
    this.#changeUser();
    const next = await this.#signIn();
    previous.deliver();
    await this.#until(() => !previous.tab.isOpening);
    next.deliver();
    await this.#expectNextUser(next.tab);
  }

  async lateAnswer(): Promise<void> {
    const previous = await this.#signIn();
    this.#changeUser();
    const next = await this.#open();
    await this.#actions.type(next);
    await next.close();
    previous.deliver();
    await this.#until(() => !previous.tab.isOpening);
    assert.equal(this.#auditor.present(await this.#profile.rows()).size, 1, "the next user's draft is gone");
  }

  async simultaneousAnswers(): Promise<void> {
    const previous = await this.#signIn();
    this.#changeUser();
    const next = await this.#signIn();
    previous.deliver();
    next.deliver();
    await this.#expectNextUser(next.tab);
  }

  async frozenTab(): Promise<void> {
    const { scheduler, site } = this.#world;
    const frozen = await this.#open();
    const other = await this.#open();
    const { memberId } = other.list?.group ?? {};
    frozen.window.process.suspend();
    const submitted = this.#actions.submit(frozen);
    // The frozen tab loses the lock, and cannot queue for it again.
    await this.#until(() => other.list?.group.memberId !== memberId);
    await other.close();
    this.#changeUser();
    const next = await this.#open();
    frozen.window.process.resume();
    await submitted;
    await this.#until(() => frozen.list?.group.status().stopped !== null);
    await frozen.close();
    await next.close();
    const reloaded = await this.#open();
    await scheduler.until(() => reloaded.status.state === 'saved', 5000);
    assert.deepEqual((await site.read()).items, []);
    assert.equal(this.#auditor.present(await this.#profile.rows()).size, 0);
  }

  async interruptedSignIn(): Promise<void> {
    const { site } = this.#world;
    await (await this.#open()).close();
    this.#changeUser();
    (await this.#signIn()).tab.crash();
    const outcome = await this.#world
      .newTab(this.#profile)
      .run(({ openGroup, list }) =>
        openGroup({ id: site.id, server: site.address, machine: list, token: () => nextUser }).then(
          () => 'opened',
          String,
        ),
      );
    assert.match(outcome, /another user has signed in/);
    await this.#open();
  }

  async haltedPage(): Promise<void> {
    const { site } = this.#world;
    const tab = await this.#open();
    await this.#actions.submit(tab);
    await this.#until(() => tab.list?.group.state.items.length === 1);
    await tab.close();
    const options = { id: site.id, server: site.address, token: () => this.#profile.user };
    const halt = await this.#world.newTab(this.#profile).run(async ({ openGroup, haltingList }) => {
      const group = await openGroup({ ...options, machine: haltingList });
      return group.status().member.halted?.code;
    });
    assert.equal(halt, 'MACHINE_EXHAUSTED');
  }

  async unsentChange(): Promise<void> {
    const { computer } = this.#profile;
    const tab = await this.#open();
    computer.offlineUntil = Infinity;
    await this.#actions.submit(tab);
    await this.#until(() => tab.list?.group.pending[0]?.isPersisted === true);
    await tab.close();
    await this.#world.scheduler.sleep(30_000);
    computer.offlineUntil = 0;
    const again = await this.#returnAfterRefusal();
    await this.#until(() => again.list?.group.state.items.some(({ by }) => by === tab.user) === true);
  }

  async unsentDraft(): Promise<void> {
    const tab = await this.#open();
    await this.#actions.type(tab);
    await tab.close();
    await this.#returnAfterRefusal();
    assert.equal(this.#auditor.present(await this.#profile.rows()).size, 1, 'the draft is gone');
  }

  /** Lets the next user be refused, and then opens the list for the previous one. */
  async #returnAfterRefusal(): Promise<Tab> {
    const options = { server: this.#world.site.address, token: () => nextUser };
    const refusal = await this.#world
      .newTab(this.#profile)
      .run(({ openRoom, list }) => openRoom({ ...options, machine: list }).then(() => 'opened', String));
    assert.match(refusal, /the previous user of this browser has unsent/);
    return this.#open();
  }

  #changeUser(): void {
    this.#profile.user = nextUser;
    this.#world.ledger.tell(`${nextUser} signs in`);
  }

  async #open(): Promise<Tab> {
    const tab = this.#world.openTab(this.#profile, false);
    await this.#until(() => tab.isRunning);
    return tab;
  }

  async #signIn(delayed: 'request' | 'answer' = 'answer', token?: () => string): Promise<SigningIn> {
    const tab = this.#world.newTab(this.#profile);
    const { process } = tab.window;
    const environment = process.environment ?? assert.fail('a tab has an environment');
    const held: (() => void)[] = [];
    process.environment = {
      ...environment,
      async fetch(request, signal) {
        process.environment = environment;
        const hold = (): Promise<void> => new Promise((resolve) => held.push(resolve));
        if (delayed === 'request') await hold();
        const response = await environment.fetch(request, signal);
        if (delayed === 'answer') await hold();
        return response;
      },
    };
    tab.open(token);
    await this.#until(() => held.length > 0);
    return { tab, deliver: () => held.forEach((resolve) => process.later(resolve)) };
  }

  async #expectNextUser(tab: Tab): Promise<void> {
    await this.#until(() => !tab.isOpening);
    assert.equal(tab.user, nextUser);
    await this.#actions.submit(tab);
    await this.#until(() => tab.list?.group.state.items.some(({ by }) => by === nextUser) === true);
  }

  async #until(holds: () => boolean): Promise<void> {
    assert.ok(await this.#world.scheduler.until(holds, 30_000), `never: ${String(holds)}`);
  }
}

export async function runRace(world: World, race: Race): Promise<void> {
  await world.site.server.untilServing();
  await world.site.read();
  await new SignInRaces(world)[race]();
}
