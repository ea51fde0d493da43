/**
 * Random refusals, retries, crashes, tabs, full disks and deployments. Each change that has reached the disk must end
 * applied once, listed once, or discarded by its user, and no tab may call its own change saved before that.
 * `random-users.long.test.ts` adds accounts, rollbacks and deletions.
 */
import { expect, test } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { Dice } from '../../toolkit/world/dice.ts';
import { cases } from '../cases.ts';
import { firstRules, listed, secondRules, type TrackedTab, TrackedTabs } from './tracked-tabs.ts';

const steps = 150;
const alarm = '(replaced state)';

class RandomUser {
  /** The tab of each accepted change. */
  readonly accepted = new Map<string, TrackedTab>();
  /** The changes that were seen in an outbox or a stored row. A crash may lose only the others. */
  readonly stored = new Set<string>();
  readonly discarded = new Set<string>();
  readonly falselySaved = new Set<string>();
  /** The status lines that have claimed a replaced state. The rules are deterministic, so there must be none. */
  readonly alarms = new Set<string>();
  /** The changes that some tab has listed, and may therefore be sending. */
  readonly #shared = new Set<string>();
  readonly #world: TrackedTabs;
  readonly #dice: Dice;
  #deployed = firstRules;
  #isFinal = false;

  constructor(world: TrackedTabs, dice: Dice) {
    this.#world = world;
    this.#dice = dice;
  }

  async step(): Promise<void> {
    const world = this.#world;
    const dice = this.#dice;
    const tab = dice.pick([...world.tabs]) ?? (await this.#open());
    const moves: readonly { readonly weight: number; readonly run: () => unknown }[] = [
      { weight: 25, run: () => this.#submit(tab) },
      { weight: 12, run: () => this.#closeBriefly(tab) },
      { weight: 12, run: () => this.#pressEverywhere(tab, 'Try again') },
      { weight: 3, run: () => this.#pressEverywhere(tab, 'Discard') },
      { weight: 8, run: () => world.crash(tab) },
      { weight: 10, run: () => world.tabs.size < 3 && this.#open() },
      { weight: 2, run: () => this.#fillDisk() },
      { weight: 2, run: () => (world.pages.losesBroadcasts = dice.chance(0.5)) },
      { weight: 3, run: () => this.#deploy() },
    ];
    await dice.weighted(moves)?.run();
    await world.time.pass(dice.chance(0.08) ? dice.between(200, 3000) : dice.between(0, 25));
    for (const { review } of await world.storedRows()) if (review?.text) this.stored.add(review.text);
  }

  async #open(): Promise<TrackedTab> {
    this.#world.diskMs = this.#dice.between(1, 8);
    const tab = await this.#world.open({ rules: this.#deployed, texts: { replaced: alarm, replayDiffers: alarm } });
    tab.group.on('pending', (pending) => {
      for (const { command, isPersisted } of pending) if (isPersisted) this.stored.add(command);
    });
    tab.sync.subscribe(({ state, notices }) => {
      for (const { text } of notices) if (text.includes(alarm)) this.alarms.add(text);
      for (const { quote = '' } of listed(tab)) this.#shared.add(quote);
      if (state !== 'saved') return;
      for (const [name, origin] of this.accepted) {
        const isMissing = origin === tab && !this.#world.organizer.state.names.includes(name);
        if (isMissing && !this.#shared.has(name)) this.falselySaved.add(name);
      }
    });
    return tab;
  }

  #submit(tab: TrackedTab): void {
    const name = `${this.#dice.pick(['guest', 'guest', 'guest', 'dog', 'dog', 'robot'])} ${this.accepted.size}`;
    if (!tab.sync.submit(name, { quiet: true }).error) this.accepted.set(name, tab);
  }

  #closeBriefly(tab: TrackedTab): void {
    const organize = (command: string): void => void this.#world.organizer.propose(command).catch(() => undefined);
    organize('close');
    this.#submit(tab);
    this.#world.time.clock.after(this.#dice.between(15, 80), () => organize('open'));
  }

  #pressEverywhere(tab: TrackedTab, label: string): void {
    const chosen = this.#dice.pick(listed(tab));
    if (chosen?.quote === undefined) return;
    if (label === 'Discard') this.discarded.add(chosen.quote);
    for (const { id, actions } of [...this.#world.tabs].flatMap(listed)) {
      if (id === chosen.id) void actions.find((action) => action.label === label)?.run();
    }
  }

  #fillDisk(): void {
    const { database, time } = this.#world;
    database.beforeCommit = () => Promise.reject(new RaftError('QUOTA_EXCEEDED', 'the disk is full'));
    time.clock.after(this.#dice.between(10, 300), () => (database.beforeCommit = null));
  }

  /** Deploys the second rules, rolls them back, or lets the organizer get them, after which the group upgrades. */
  async #deploy(): Promise<void> {
    if (this.#deployed === firstRules) this.#deployed = secondRules;
    else if (!this.#isFinal && this.#dice.chance(0.5)) this.#deployed = firstRules;
    else {
      this.#isFinal = true;
      await this.#world.reloadOrganizer(secondRules);
    }
  }

  /** Returns the only tab, on the second rules, once it has nothing left to do. */
  async finish(): Promise<TrackedTab> {
    const world = this.#world;
    await world.time.pass(3000);
    for (const tab of world.tabs) world.crash(tab);
    this.#deployed = secondRules;
    await world.reloadOrganizer(secondRules);
    const tab = await this.#open();
    const isIdle = (): boolean =>
      /^(All changes are saved|You have \d+ unsaved changes? to review)$/.test(
        tab.sync.getSnapshot().notices[0]?.text ?? '',
      );
    await world.time.until(isIdle, 'the end of all sending', 20);
    return tab;
  }
}

const seeds = Array.from({ length: cases(16) }, (_, i) => i + 1);

test.each(seeds)('each stored change ends applied once, listed or discarded: seed %i', async (seed) => {
  const world = await TrackedTabs.start(seed);
  world.pages.hasLocks = seed % 4 !== 0;
  const user = new RandomUser(world, new Dice(seed, 0));
  for (let i = 0; i < steps; i++) await user.step();
  const tab = await user.finish();

  const ends = [...world.organizer.state.names, ...listed(tab).map(({ quote = '' }) => quote)];
  expect({
    twice: ends.filter((name, i) => ends.indexOf(name) !== i),
    lost: [...user.stored].filter((name) => !ends.includes(name) && !user.discarded.has(name)),
    unasked: ends.filter((name) => !user.accepted.has(name)),
    falselySaved: [...user.falselySaved],
    alarms: [...user.alarms],
    errors: world.errors,
  }).toEqual({ twice: [], lost: [], unasked: [], falselySaved: [], alarms: [], errors: [] });
  expect(user.stored.size).toBeGreaterThan(5);
});
