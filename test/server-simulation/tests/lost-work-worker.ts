/** The copies that a server's rollbacks leave in a group with accounts, in virtual time. It replaces globals. */
import assert from 'node:assert/strict';
import { parentPort } from 'node:worker_threads';
import { RaftError } from '../../../src/errors.ts';
import { enterRoom } from '../../../src/features/rooms/enter-room.ts';
import { openByAccount } from '../../../src/features/server-client/account-room.ts';
import type { Group } from '../../../src/group/group.ts';
import type { Host } from '../../../src/host/host.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { GroupRecord } from '../../../src/storage/database.ts';
import type { SomeGroup, SomeOptions } from '../../../src/sync/context.ts';
import { trackerOf } from '../../../src/sync/tracker.ts';
import type { SyncOptions } from '../../../src/sync/types.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import type { ProcessClock } from '../../../toolkit/world/process-clock.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { Browser } from '../browser.ts';
import { Report } from '../report.ts';
import { SimServer } from '../server.ts';
import { useGlobals } from '../world/globals.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { findTexts } from '../../storage/raw-search.ts';
import { KeptDatabase } from '../../sync/kept-database.ts';
import { VirtualPages } from '../../sync/virtual-page.ts';

type List = Group<string[], string, null>;
type Machine = MachineDefinition<string[], string, null>;
type Options = SyncOptions<string[], string, null>;

const rules = {
  name: 'list',
  initial: [] as string[],
  apply: (items: string[], item: string) => ({ state: [...items, item], result: null }),
};
const withRoles: Machine = defineMachine({ ...rules, may: 'editor' });
const plain: Machine = defineMachine(rules);
const lostChanges: NonNullable<Options['lostChanges']> = (state, lost) =>
  lost.filter((item) => !state.includes(item)).map((item) => ({ command: item, label: item, isDoubtful: false }));

const ignore = (): void => undefined;

class Computer extends Browser {
  readonly pages: VirtualPages = new VirtualPages();

  protected override openDatabase(): KeptDatabase {
    return new KeptDatabase(this.identity, this.stores);
  }

  get copies(): GroupRecord[] {
    return [...this.stores.groups.values()].filter(({ origin }) => origin !== undefined);
  }

  /** Leaves each copy as 0.9.0 has stored it: without `replaced`, and with the positions of the group's generation. */
  asReleased(copies: readonly GroupRecord[] = this.copies): void {
    for (const { replaced: _replaced, ...copy } of copies) {
      const moved = this.stores.groups.get(copy.origin?.group ?? copy.group)?.generation ?? [];
      const generation = (copy.generation ?? []).map((it) => moved.find(({ id }) => id === it.id) ?? it);
      this.stores.groups.set(copy.group, { ...copy, generation });
    }
  }
}

class Site {
  readonly #scheduler = new Scheduler();
  readonly #network: Network;
  readonly #webRtc: SimWebRtc;
  readonly #server: SimServer;
  readonly #machine: Machine;
  id = '' as GroupId;

  constructor(machine: Machine) {
    this.#machine = machine;
    useGlobals(this.#scheduler, new Dice(1, 0));
    this.#network = new Network(this.#scheduler, new Dice(1, 1));
    this.#webRtc = new SimWebRtc(this.#network);
    const backups = { backupEveryMs: 8000, backupsKept: 100 };
    const plan = { ...backups, closeAfterMs: 10_000, forgetAfterMs: null, keepsVote: true, maxGroupBytes: 2 ** 40 };
    this.#server = new SimServer(this.#network, plan, new Report(() => this.#scheduler.now));
    const authorize = ({ headers }: Request): unknown => {
      const user = headers.get('authorization')?.replace('Bearer ', '');
      return user === undefined ? true : { user, role: 'editor' };
    };
    const links = new Proxy({}, { get: () => ignore });
    this.#server.accounts = { authorize, links, succeeded: ignore } as unknown as SimServer['accounts'];
  }

  async play(act: (computer: Computer) => Promise<void>): Promise<void> {
    let isOver = false;
    const start = async (): Promise<void> => {
      await this.#server.untilServing();
      await this.#server.serving?.request(async (backend) => {
        await using group = await backend.open({ name: 'list', machine: this.#machine });
        this.id = group.id;
      });
      await act(await this.computer());
    };
    await Promise.all([start().finally(() => (isOver = true)), this.#scheduler.run(() => isOver)]);
  }

  async computer(): Promise<Computer> {
    return new Computer('computer', await makeIdentity(), this.#server, this.#webRtc, false);
  }

  /** Runs `act` in a new tab, and closes it. */
  async inTab<Value>(computer: Computer, act: (host: Host, clock: ProcessClock) => Promise<Value>): Promise<Value> {
    const tab = computer.newTab();
    const inEvent = <Result>(action: () => Promise<Result>): Promise<Result> =>
      new Promise((resolve, reject) => tab.later(() => void action().then(resolve, reject)));
    const host = await inEvent(() => computer.openHost(tab));
    try {
      return await inEvent(() => act(host, tab as unknown as ProcessClock));
    } finally {
      tab.later(() => host.close());
      await this.#scheduler.sleep(100);
      tab.exit();
    }
  }

  /** Signs in, and loads the page again if a rollback stops it. */
  async visit<Value>(
    computer: Computer,
    user: string,
    act: (group: List, clock: ProcessClock) => Promise<Value>,
  ): Promise<Value> {
    const options = { machine: this.#machine, outbox: true, server: this.#server.addressOf('list'), token: () => user };
    const result = await this.inTab(computer, async (host, clock) => {
      const opening = enterRoom(
        options,
        (use) => use(host),
        () => Promise.resolve(openByAccount),
      );
      const group = await opening.catch((error: unknown) => {
        if (!(error instanceof RaftError) || error.code !== 'RECOVERED') throw error;
      });
      await pass(clock, 10_000);
      return group?.status().stopped === null ? { value: await act(group, clock) } : null;
    });
    return result === null ? this.visit(computer, user, act) : result.value;
  }

  /** Resolves with the path of a backup that has the items. */
  async write(computer: Computer, user: string, ...items: string[]): Promise<string> {
    await this.visit(computer, user, async (group, clock) => {
      for (const item of items) await group.propose(item);
      await pass(clock, 20_000);
    });
    const files = this.#server.files.find(new RegExp(`^${this.id}\\..*\\.flotilla$`));
    return files.toSorted((one, other) => one.createdAt - other.createdAt).at(-1)?.path ?? assert.fail();
  }

  async rollBack(path: string): Promise<void> {
    await this.#server.serving?.command((operations) => operations.restore({ path }));
  }

  offers(computer: Computer, user: string, options: Options = {}): Promise<{ text: string; labels: string[] }[]> {
    return this.visit(computer, user, async (group, clock) => {
      const all = { describe: String, ...options } as SomeOptions;
      const sync = trackerOf(group as unknown as SomeGroup, all, computer.pages.open(clock));
      await pass(clock, 3000);
      const lost = sync.getSnapshot().notices.filter(({ kind }) => kind === 'lost');
      return lost.map(({ text, choices = [] }) => ({ text, labels: choices.map(({ label }) => label) }));
    });
  }

  /** Opens a copy as `openGroup` does. Resolves with its state, or the code of the error. */
  read(computer: Computer, { group: id }: GroupRecord): Promise<unknown> {
    const read = async (host: Host): Promise<unknown> => {
      const copy = await host.open(this.#machine, computer.stores.groups.get(id) ?? assert.fail('the copy is gone'));
      return (await copy.read()).value;
    };
    return this.inTab(computer, read).catch((error: unknown) => (error instanceof RaftError ? error.code : error));
  }
}

const pass = (clock: ProcessClock, ms: number): Promise<void> => new Promise((resolve) => clock.after(ms, resolve));
const days = (day: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${day} ${i}`);

const labelsOf = (offers: readonly { labels: string[] }[]): string[][] => offers.map(({ labels }) => labels);

async function ownUser(site: Site, computer: Computer, isOld: boolean): Promise<void> {
  const early = await site.write(computer, 'ann', 'early');
  await site.write(await site.computer(), 'cy', 'of Cy');
  await site.write(await site.computer(), 'ann', 'on her phone');
  await site.write(computer, 'ann', 'late');
  await site.rollBack(early);
  await site.write(computer, 'ann');
  if (isOld) computer.asReleased();
  const [copy = assert.fail('there is no copy')] = computer.copies;
  const offers = await site.offers(computer, 'ann');
  assert.deepEqual(labelsOf(offers), [['on her phone', 'late'], ['of Cy']]);
  assert.match(offers[1]?.text ?? '', /by cy/);
  assert.deepEqual(await site.read(computer, copy), ['early', 'of Cy', 'on her phone', 'late']);

  await site.inTab(computer, (host) => host.forget(site.id));
  assert.equal(await site.read(computer, copy), 'NOT_ALLOWED');
  assert.deepEqual(await site.offers(computer, 'ann'), offers);

  // Releases before 1.0 have kept a copy when the account changed.
  const stored = computer.stores.groups.get(copy.group) ?? assert.fail();
  computer.stores.groups.delete(copy.group);
  await site.write(computer, 'ben');
  computer.stores.groups.set(copy.group, stored);
  assert.equal(await site.read(computer, copy), 'NOT_ALLOWED');
  assert.equal(computer.copies.length, 1);
  assert.deepEqual(await site.offers(computer, 'ben'), []);
  assert.deepEqual(await site.visit(computer, 'ben', (group) => group.listCopies()), []);
}

async function repeatedRollbacks(site: Site, computer: Computer, isOld: boolean): Promise<void> {
  const monday = await site.write(computer, 'ann', 'Monday');
  const tuesday = await site.write(computer, 'ann', ...days('Tuesday', 12));
  const returnTo = async (path: string, state: string[], next: string): Promise<string> => {
    const known = computer.copies.map(({ group }) => group);
    await site.rollBack(path);
    const backup = await site.write(computer, 'ann', next);
    const [copy = assert.fail('there is no new copy')] = computer.copies.filter(({ group }) => !known.includes(group));
    if (isOld) computer.asReleased([copy]);
    assert.deepEqual(await site.read(computer, copy), state);
    return backup;
  };
  const wednesday = await returnTo(monday, ['Monday', ...days('Tuesday', 12)], 'Wednesday');
  await returnTo(tuesday, ['Monday', 'Wednesday'], 'Thursday');
  assert.deepEqual(labelsOf(await site.offers(computer, 'ann')), [['Wednesday']]);
  const [compared] = await site.offers(computer, 'ann', { lostChanges });
  // The copy's checkpoint covers that command, even without a digest.
  assert.deepEqual([compared?.labels, compared?.text.includes('cannot check')], [['Wednesday'], false]);
  await returnTo(wednesday, ['Monday', ...days('Tuesday', 12), 'Thursday'], 'Friday');
  await returnTo(monday, ['Monday', 'Wednesday', 'Friday'], 'Saturday');
}

async function forgottenGroup(site: Site, computer: Computer, isOld: boolean): Promise<void> {
  const early = await site.write(computer, 'ann', 'early');
  await site.write(computer, 'ann', 'lost with the rollback');
  await site.rollBack(early);
  await site.write(computer, 'ann');
  if (isOld) computer.asReleased();
  const copiesAfterSignIn = async (user: string): Promise<number> => {
    await site.inTab(computer, (host) => host.forget(site.id));
    await site.write(computer, user);
    return computer.copies.length;
  };
  assert.equal(await copiesAfterSignIn('ann'), 1);
  assert.notDeepEqual(findTexts(computer.stores.disks, ['lost with the rollback']), []);
  assert.equal(await copiesAfterSignIn('ben'), 0);
  assert.deepEqual(findTexts(computer.stores.disks, ['lost with the rollback']), []);
}

async function withoutRoles(site: Site, computer: Computer, isOld: boolean): Promise<void> {
  const early = await site.write(computer, 'ann', 'early');
  await site.write(computer, 'ann', 'late');
  await site.rollBack(early);
  await site.write(computer, 'ann');
  if (isOld) computer.asReleased();
  assert.deepEqual(labelsOf(await site.offers(computer, 'ann')), [['late']]);
  await site.inTab(computer, (host) => host.forget(site.id));
  assert.deepEqual(await site.offers(computer, 'ben'), []);
}

const scenarios = { ownUser, repeatedRollbacks, forgottenGroup, withoutRoles };

export interface Run {
  readonly scenario: 'ownUser' | 'repeatedRollbacks' | 'forgottenGroup' | 'withoutRoles';
  /** Whether the copies are stored as by 0.9.0. */
  readonly isOld: boolean;
}

parentPort?.on('message', ({ scenario, isOld }: Run) => {
  const site = new Site(scenario === 'withoutRoles' ? plain : withRoles);
  site
    .play((computer) => scenarios[scenario](site, computer, isOld))
    .then(
      () => parentPort?.postMessage(null),
      (error: unknown) => parentPort?.postMessage(String(error)),
    );
});
