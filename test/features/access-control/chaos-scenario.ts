/**
 * A randomized access-control scenario with one browser per user. Users join with invites, go offline, return, are
 * removed, and open revoked invites. Some runs end with a removed owner who force-recovers the group from a stale
 * store. At the end all current members must connect and have every command, and outsiders must have received nothing
 * new. A failing run reports its seed, which reproduces it.
 */
import { expect } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import type { Host } from '../../../src/host/host.ts';
import { releaseCrypto } from '../../seeded-crypto.ts';
import { Browsers, type FrameObserver, stopReasonOf, isRunning, sayings, type Sayings } from './browsers.ts';
import { tableOf } from '../../../src/features/access-control/member/access-policy.ts';

/** Virtual milliseconds to wait for a condition before the run fails. */
const waitTimeoutMs = 40_000;

class Life {
  readonly #browsers: Browsers;
  readonly #random;
  readonly #hosts = new Map<number, Host>();
  readonly #open = new Map<number, Sayings>();
  readonly #members = new Set<number>();
  readonly #payloads: string[] = [];
  /** Invite links that a removal has revoked. */
  readonly #ended: string[] = [];
  #link = '';
  #count = 0;

  constructor(seed: number, onFrame?: FrameObserver) {
    this.#browsers = new Browsers(seed);
    this.#browsers.onFrame = onFrame;
    this.#random = seededRandom(seed);
  }

  /** Picks a random browser other than the owner, who stays online. Returns -1 if there is none. */
  #one(numbers: Iterable<number>): number {
    const others = [...numbers].filter((number) => number > 0);
    return others[this.#random.below(Math.max(1, others.length))] ?? -1;
  }

  async #until(holds: () => boolean | Promise<boolean>, what: string): Promise<void> {
    const { clock } = this.#browsers;
    const end = clock.now() + waitTimeoutMs;
    await this.#browsers.until(async () => (await holds()) || clock.now() >= end, what, 20);
    if (!(await holds())) throw new Error(`${what} did not come to hold`);
  }

  async play(): Promise<void> {
    const owner = await this.#browsers.create();
    this.#open.set(0, owner);
    this.#members.add(0);
    this.#link = owner.invite;
    for (let i = 0; i < 3; i++) await this.#come();
    await this.#removeEavesdropper(owner);
    await this.#come();
    for (let i = 6 + this.#random.below(6); i > 0; i--) {
      const step = this.#random.below(10);
      if (step < 2) await this.#come();
      else if (step < 4) await this.#goAway(owner, this.#one(this.#open.keys()));
      else if (step < 5) await this.#say(owner);
      else if (step < 8) await this.#remove(owner, this.#one(this.#members));
      else await this.#openEnded();
      this.#forgetClosed();
    }
    const end = this.#random.below(3);
    if (end === 0) await this.#turnOver(owner);
    await this.#gather();
    if (end === 1) await this.#takeBack(owner);
  }

  #forgetClosed(): void {
    for (const [number, group] of this.#open) if (stopReasonOf(group) !== null) this.#open.delete(number);
  }

  async #enter(number: number, link = this.#link): Promise<Sayings> {
    // A store can be open only once. Close the previous page and let its pending writes finish.
    this.#hosts.get(number)?.close();
    const { clock } = this.#browsers;
    const closed = clock.now();
    await this.#browsers.until(() => clock.now() > closed + 100, 'the page before to be gone');
    const host = await this.#browsers.browser(number);
    this.#hosts.set(number, host);
    const group = await this.#browsers.opened(host.join(sayings, link));
    this.#open.set(number, group);
    return group;
  }

  async #come(): Promise<number> {
    const number = ++this.#count;
    const group = await this.#enter(number);
    await this.#until(() => isRunning(group), `${number} to be let in`);
    this.#members.add(number);
    return number;
  }

  #isVoter({ members }: Sayings, number: number): boolean {
    return members.list.some(({ id, kind }) => kind === 'voter' && id.startsWith(this.#browsers.host(number)));
  }

  /** Closes a page and waits until it is no longer a voter, so that consecutive departures do not lose the quorum. */
  async #goAway(owner: Sayings, number: number): Promise<void> {
    this.#open.get(number)?.close();
    await this.#until(() => number < 0 || !this.#isVoter(owner, number), `${number} to have no vote`);
  }

  async #say(by: Sayings): Promise<void> {
    const text = `${this.#payloads.length}`;
    await this.#browsers.outcome(by.propose(text));
    this.#payloads.push(text);
  }

  async #remove(owner: Sayings, number: number): Promise<void> {
    if (!this.#members.has(number)) return;
    this.#members.delete(number);
    this.#ended.push(this.#link);
    await this.#browsers.outcome(owner.users.remove(this.#browsers.user(number)));
    this.#link = await this.#browsers.outcome(owner.invites.create());
    const member = (): boolean => owner.members.list.some(({ id }) => id.startsWith(this.#browsers.host(number)));
    await this.#until(() => !member(), `the member of ${number} to be removed`);
    await this.#checkSecret(number);
  }

  /**
   * P11: removes a browser that stays connected during the rotation, and checks every message that it receives until
   * the members disconnect it. An ordinary browser does not test this reliably: it leaves as soon as it learns of its
   * removal. The browser is a learner, because the rotation waits for the demotion of a removed voter.
   */
  async #removeEavesdropper(owner: Sayings): Promise<void> {
    const browsers = this.#browsers;
    const all = [...this.#members];
    const learners = (): number[] => all.filter((number) => !this.#isVoter(owner, number));
    await this.#until(() => learners().length === 1 && browsers.sharePrivateTopic(...all), 'three voters');
    const [former = -1] = learners();
    const others = all.filter((number) => number !== former);
    const messages = browsers.divertMessages(former);
    await this.#remove(owner, former);
    await this.#until(() => browsers.sharePrivateTopic(...others), 'the others to have the new secret');
    const isLinked = (number: number): boolean => browsers.isLinked(number, former);
    if (!others.every(isLinked)) throw new Error(`${former} was disconnected before the rotation ended`);
    await this.#until(() => !others.some(isLinked), `${former} to be disconnected`);
    const current = (await this.#secretsOf(0)).at(-1);
    const sent = messages.flatMap((message) => (message.kind === 'Secrets' ? message.secrets : []));
    if (sent.some((secret) => secret === current)) throw new Error(`${former} was removed, and was sent the secret`);
    this.#open.get(former)?.close();
    this.#forgetClosed();
  }

  /** P9: checks that an invite from before a removal is refused and reveals nothing. */
  async #openEnded(): Promise<void> {
    const [link] = this.#ended;
    if (link === undefined) return;
    const number = ++this.#count;
    const group = await this.#enter(number, link);
    await this.#until(() => stopReasonOf(group) !== null || isRunning(group), `${number} to be told`);
    if (stopReasonOf(group)?.code !== 'INVITE_ENDED') throw new Error(`${number} is in by a link that has ended`);
    expect([group.state, group.members.list, group.presence.others]).toEqual([[], [], []]);
  }

  async #secretsOf(number: number): Promise<readonly string[]> {
    const [record] = (await this.#browsers.databases[number]?.groups()) ?? [];
    return record?.keys?.secrets ?? [];
  }

  /** P10, P11: checks that a removed browser does not have the rotated group secret. */
  async #checkSecret(former: number): Promise<void> {
    const table = (): unknown => tableOf(this.#browsers.memberOf(0))?.isSecretDue;
    await this.#until(() => table() === false, 'another secret');
    const now = (await this.#secretsOf(0)).at(-1) ?? '';
    if ((await this.#secretsOf(former)).includes(now)) throw new Error(`${former} was removed, and has the secret`);
  }

  /** P12, P13: reopens all current members, and checks that they connect and have every command. */
  async #gather(): Promise<void> {
    this.#forgetClosed();
    for (const number of this.#members) if (!this.#open.has(number)) await this.#enter(number);
    const all = [...this.#members];
    await this.#until(() => this.#haveAll(all) && this.#browsers.sharePrivateTopic(...all), 'all to be together');
  }

  /** P13: checks that a member who was offline during removals can connect to members who all joined afterwards. */
  async #turnOver(owner: Sayings): Promise<void> {
    const before = [...this.#members];
    const away = this.#one(before);
    if (away < 0) return;
    await this.#goAway(owner, away);
    for (const number of before) if (number > 0 && number !== away) await this.#remove(owner, number);
    const newcomers = [await this.#come(), await this.#come()];
    await this.#until(() => newcomers.every((number) => this.#isVoter(owner, number)), 'the newcomers to vote');
    owner.close();
    const back = await this.#enter(away);
    await this.#until(
      () => isRunning(back) && this.#browsers.sharePrivateTopic(...newcomers, away),
      'who was away to be in',
    );
  }

  /**
   * P14: an owner is removed while offline, and force-recovers the group from a stale store. Another offline member,
   * who missed the removal, joins that generation. Checks that the remaining members stay in their own generation.
   */
  async #takeBack(owner: Sayings): Promise<void> {
    while (this.#members.size < 4) await this.#come();
    const [former = -1, deceived = -1, ...others] = [...this.#members].filter((number) => number > 0);
    const [first, second] = [former, deceived].map((number) => this.#open.get(number) ?? expect.fail());
    await this.#browsers.outcome(owner.users.setRole(this.#browsers.user(former), 'owner'));
    const isKnown = (group?: Sayings): boolean =>
      group?.users.list.some(({ id, role }) => id === this.#browsers.user(former) && role === 'owner') === true;
    await this.#until(() => isKnown(first) && isKnown(second), 'the second owner');
    for (const number of [former, deceived]) await this.#goAway(owner, number);
    await this.#remove(owner, former);
    await this.#say(owner);
    others.push(0);
    await this.#until(() => this.#haveAll(others), 'the others to have all');
    for (const number of others) this.#open.get(number)?.close();

    const old = await this.#enter(former);
    await this.#until(() => !old.status().quorum.reached, 'the majority to be missed');
    await this.#browsers.outcome(old.recover({ acceptDataLoss: true }));
    await this.#browsers.outcome((await this.#enter(former)).propose('mine'));
    const behind = await this.#enter(deceived);
    await this.#until(() => stopReasonOf(behind)?.code === 'RECOVERED', 'who was away to hear of it');
    const follower = await this.#enter(deceived);
    const votes = (): boolean =>
      follower.members.list.some(({ id, kind }) => id === follower.memberId && kind === 'voter');
    await this.#until(votes, 'who was away to follow');
    for (const number of others) await this.#enter(number);
    const isTold = (number: number): boolean => (this.#open.get(number)?.status().conflicts.length ?? 0) > 0;
    // Voters subscribe to the public topic, where the two generations discover each other.
    await this.#until(() => this.#haveAll(others) && others.some(isTold), 'the others to go on with their own');
  }

  #haveAll(numbers: readonly number[]): boolean {
    return numbers.every((number) => {
      const group = this.#open.get(number);
      return (
        group !== undefined && isRunning(group) && group.state.map(({ text }) => text).join() === this.#payloads.join()
      );
    });
  }
}

/** Runs the scenario for one seed. */
export function play(seed: number, onFrame?: FrameObserver): Promise<void> {
  return new Life(seed, onFrame).play().finally(releaseCrypto);
}

/**
 * Runs the scenario for `count` consecutive seeds.
 * @throws Error that names the first failing seed
 */
export async function search(from: number, count: number): Promise<void> {
  for (let seed = from; seed < from + count; seed++) {
    await play(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    });
  }
}
