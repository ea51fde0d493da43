/** A site whose pages run the real browser entry point of several builds in virtual time, beside today's servers. */
import assert from 'node:assert/strict';
import { Dice } from '../../../../toolkit/world/dice.ts';
import type { Scheduler } from '../../../../toolkit/world/scheduler.ts';
import { PlainSignaling } from '../../../server-simulation/plain-signaling.ts';
import { noSizeLimit } from '../../../server-simulation/plan.ts';
import { Report } from '../../../server-simulation/report.ts';
import { SimServer } from '../../../server-simulation/server.ts';
import { Network } from '../../../server-simulation/world/pipes.ts';
import { SimWebRtc } from '../../../server-simulation/world/webrtc.ts';
import { BrowserProfile } from '../../../sync/random-users/browser-profile.ts';
import { type Build, type Pages, Tab, type TabSite, type Visit } from './tab.ts';

export const backupEveryMs = 60_000;

export class Site implements TabSite {
  readonly scheduler: Scheduler;
  readonly pages: Pages;
  readonly hasRoles: boolean;
  readonly webRtc: SimWebRtc;
  /** Replaced by `host`. */
  server: PlainSignaling | SimServer;
  /** What `checkForUpdate` finds. */
  otherBuild: string | false = false;
  /** Whether the group stays unsealed, so that a page of rc.2 can run on a store that today's code has written. */
  isShared = false;
  readonly #network: Network;

  constructor(scheduler: Scheduler, seed: number, pages: Pages, hasRoles: boolean) {
    this.scheduler = scheduler;
    this.pages = pages;
    this.hasRoles = hasRoles;
    this.#network = new Network(scheduler, new Dice(seed, 1));
    this.webRtc = new SimWebRtc(this.#network);
    this.server = new PlainSignaling(this.#network);
  }

  /** Starts a server that hosts the groups of all later pages. */
  async host(keepsVote = true): Promise<SimServer> {
    const backups = { backupEveryMs, backupsKept: 1 };
    const plan = { ...backups, closeAfterMs: 10_000, forgetAfterMs: null, keepsVote, maxGroupBytes: noSizeLimit };
    const server = new SimServer(this.#network, plan, new Report(() => this.scheduler.now));
    this.server = server;
    await server.untilServing();
    return server;
  }

  browser(): BrowserProfile {
    return new BrowserProfile('', '');
  }

  /** Loads a page, which starts to open its group. */
  load(build: Build, visit: Visit = {}, browser: BrowserProfile = this.browser()): Tab {
    return new Tab(this, build, visit, browser);
  }

  /** Like `load`, but waits until the group is open. */
  async open(build: Build, visit?: Visit, browser?: BrowserProfile): Promise<Tab> {
    const tab = this.load(build, visit, browser);
    await this.until(tab, () => tab.isOpen);
    return tab;
  }

  async until(tab: Tab, holds: () => boolean, limitMs = 60_000): Promise<void> {
    if (!(await this.scheduler.until(holds, limitMs))) assert.fail(`${String(holds)} with "${tab.words}"`);
  }

  /** Checks a condition for two minutes, in which refused hosts try again several times. */
  async stays(tab: Tab, holds: () => boolean): Promise<void> {
    if (await this.scheduler.until(() => !holds(), 120_000)) assert.fail(`not ${String(holds)} with "${tab.words}"`);
  }
}
