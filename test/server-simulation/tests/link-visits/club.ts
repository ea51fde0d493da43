/** Browsers that share a group with roles, over the real mesh and with or without the real server. */
import assert from 'node:assert/strict';
import type { Group } from '../../../../src/group/group.ts';
import { type NewPersonalLink, personalLinks } from '../../../../src/group/personal-links.ts';
import { type InviteOptions, joinByInvite, signalingIn } from '../../../../src/host/public-api.ts';
import { makeIdentity } from '../../../../src/identity/host-keys.ts';
import type { HostId } from '../../../../src/ids.ts';
import { defineMachine } from '../../../../src/machine/define/reducer.ts';
import { Dice } from '../../../../toolkit/world/dice.ts';
import type { Scheduler } from '../../../../toolkit/world/scheduler.ts';
import { KeptDatabase } from '../../../sync/kept-database.ts';
import { Browser } from '../../browser.ts';
import { PlainSignaling } from '../../plain-signaling.ts';
import { dayMs, noSizeLimit } from '../../plan.ts';
import { Report } from '../../report.ts';
import { SimServer } from '../../server.ts';
import { Network } from '../../world/pipes.ts';
import { SimWebRtc } from '../../world/webrtc.ts';
import { Tab } from '../simulated-tab.ts';

/** The author of each text. */
type Authors = Record<string, string>;
type Notes = Group<Authors, string, null>;
export type JoinOptions = Partial<InviteOptions<Authors, string, null, unknown>>;

const initial: Authors = {};
const machine = defineMachine({
  name: 'notes',
  initial,
  may: () => true,
  apply: (state, text: string, { author }) => ({ state: { ...state, [text]: author.id }, result: null }),
});
const plan = { closeAfterMs: 10_000, forgetAfterMs: null, backupEveryMs: dayMs, backupsKept: 1, keepsVote: true };

class KeepingBrowser extends Browser {
  protected override openDatabase(): KeptDatabase {
    return new KeptDatabase(this.identity, this.stores);
  }
}

export class Page extends Tab {
  readonly browser: Browser;
  #group: Notes | undefined;

  constructor(browser: Browser) {
    super(browser);
    this.browser = browser;
  }

  get group(): Notes {
    return this.#group ?? assert.fail('the group is not open');
  }

  get me(): NonNullable<Notes['me']> {
    return this.group.me ?? assert.fail('the browser has no user');
  }

  get devices(): readonly HostId[] {
    return this.group.users.list.find(({ id }) => id === this.me.id)?.devices ?? [];
  }

  async create(address: Pick<JoinOptions, 'server' | 'signaling'>): Promise<this> {
    this.#group = await this.run((host) => host.create(machine, signalingIn(address), { outbox: true, ...address }));
    return this;
  }

  /** By default, the user confirms every question. */
  async join(invite: string, more: JoinOptions = {}): Promise<this> {
    const options = { machine, invite, outbox: true, confirmLink: () => true, ...more };
    this.#group = await this.run((host) => joinByInvite(options, (use) => use(host)));
    return this;
  }

  call<Result>(action: (group: Notes) => Promise<Result>): Promise<Result> {
    return this.run(() => action(this.group));
  }

  createLink(): Promise<NewPersonalLink> {
    return this.call((group) => personalLinks(group).create());
  }

  /** Proposes a text, and returns the user to whom the group has attributed it. */
  async write(text: string): Promise<string | undefined> {
    await this.call((group) => group.propose(text, { timeoutMs: 60_000 }));
    return this.group.state[text];
  }
}

export class Club {
  readonly scheduler: Scheduler;
  readonly #server: SimServer | PlainSignaling;
  readonly #webRtc: SimWebRtc;

  constructor(scheduler: Scheduler, isHosted: boolean) {
    const network = new Network(scheduler, new Dice(1, 1));
    this.scheduler = scheduler;
    this.#webRtc = new SimWebRtc(network);
    this.#server = isHosted
      ? new SimServer(network, { ...plan, maxGroupBytes: noSizeLimit }, new Report(() => scheduler.now))
      : new PlainSignaling(network);
  }

  /** Opens a page in a new browser. A plain `Browser` cannot store kept changes. */
  async page(Kind: typeof Browser = KeepingBrowser, hasWebRtc = true): Promise<Page> {
    return new Page(new Kind('browser', await makeIdentity(), this.#server, this.#webRtc, hasWebRtc));
  }

  async join(invite: string, options?: JoinOptions): Promise<Page> {
    return (await this.page()).join(invite, options);
  }

  async found(): Promise<Page> {
    const server = this.#server;
    if (server instanceof PlainSignaling) return (await this.page()).create({ signaling: server.address });
    await server.untilServing();
    return (await this.page()).create({ server: server.address });
  }

  async until(holds: () => boolean): Promise<void> {
    assert.ok(await this.scheduler.until(holds, 120_000), `timed out: ${String(holds)}`);
  }

  /** Closes a page, and lets the others take over its vote. */
  async leave(page: Page): Promise<void> {
    await page.close();
    await this.scheduler.sleep(20_000);
  }
}
