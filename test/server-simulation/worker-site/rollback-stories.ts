/** An operator rolls a board back with the requests of `flotilla rollback`, while its user has it open. */
import { randomBytes } from '../../../src/identity/crypto.ts';
import { hostingWorker } from '../../../src/server/edge/index.ts';
import {
  backupPath,
  markOfLog,
  type RollbackOutcome,
  rollbackPath,
  type RollbackRequest,
  unpackGroup,
} from '../../../src/server/hosting/backup/site-transfer.ts';
import { readFile } from '../../../src/server/hosting/recovery/store-replay.ts';
import { newGroupId } from '../../../src/storage/new-member.ts';
import { BackupFile } from '../../../src/storage/read-backup.ts';
import type { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { machine, minuteMs, Site, Visitor } from './site.ts';

interface Ending {
  /** The number of cards after the user has added one more. */
  readonly cards: number;
  /** The commands that the browser has reported as lost. */
  readonly reported: readonly unknown[];
  readonly recoveries: number;
}

export interface RollbackStories {
  /** The object crashes after a number of writes, and the request is repeated. */
  crashedRollback(scheduler: Scheduler, writes: number): Promise<Ending & { hasCrashed: boolean; late: string }>;
  /** The user keeps writing. The operator repeats the request, or gives up after the first. */
  busyRollback(scheduler: Scheduler, isRepeated: boolean): Promise<Ending & { outcomes: string[]; pending: string }>;
}

/** A board with one card in its backup, and a newer one. */
class BackedUpBoard {
  readonly site: Site;
  user: Visitor;
  readonly #id = newGroupId(randomBytes);
  #backup = new Blob([]);

  private constructor(site: Site, user: Visitor) {
    this.site = site;
    this.user = user;
  }

  static async create(scheduler: Scheduler): Promise<BackedUpBoard> {
    const site = new Site(scheduler, () => hostingWorker());
    const board = new BackedUpBoard(site, await site.create());
    await site.sleep(20_000);
    await board.user.addCard('in the backup');
    board.#backup = await board.#download();
    await board.user.addCard('newer');
    return board;
  }

  async #download(): Promise<Blob> {
    const { body } = await this.site.object.request(`${backupPath}/${this.user.board.id}`);
    return (await unpackGroup(body as unknown as Blob)).store;
  }

  async prepare(): Promise<RollbackRequest> {
    const current = await BackupFile.open(await this.#download());
    return { id: this.#id, saved: markOfLog(current.record, await readFile(current)), store: this.#backup };
  }

  async send(request: RollbackRequest): Promise<string> {
    const path = backupPath + rollbackPath(this.user.board.id, request);
    const body = new Uint8Array(await request.store.arrayBuffer());
    const headers = { 'content-length': String(body.byteLength) };
    const response = await this.site.object.request(path, { method: 'PUT', headers, body });
    if (!response.ok) throw new Error(response.body ?? '');
    return ((await response.json()) as RollbackOutcome).outcome;
  }

  /** Opens the board again if it stops, and adds a card. */
  async end(): Promise<Ending> {
    const reported: unknown[] = [];
    const { browser, tab, board } = this.user;
    const { invite } = board;
    await this.site.timeUntil(() => board.status().stopped !== null, 2 * minuteMs);
    if (board.status().stopped?.code === 'RECOVERED') {
      this.user = new Visitor(browser, tab, await tab.run((host) => host.join(machine, invite)));
      this.user.board.on('conflict', ({ code, cause }) => {
        if (code === 'COPIED') reported.push(...(cause as { command: unknown }[]).map(({ command }) => command));
      });
      await this.site.sleep(20_000);
    }
    await this.user.addCard('last');
    const { record } = await BackupFile.open(await this.#download());
    return { cards: this.user.board.state, reported, recoveries: record.generation?.length ?? 0 };
  }
}

export const rollbackStories: RollbackStories = {
  async crashedRollback(scheduler, writes) {
    const board = await BackedUpBoard.create(scheduler);
    const request = await board.prepare();
    const hasCrashed = await board.site.object.crashDuring(() => board.send(request), writes);
    await board.site.sleep(15_000);
    if ((await board.send(request)) === 'changed') await board.send(await board.prepare());
    const ending = await board.end();
    return { ...ending, hasCrashed, late: `${await board.send(request)}, ${await board.user.addCard()}` };
  },

  async busyRollback(scheduler, isRepeated) {
    const board = await BackedUpBoard.create(scheduler);
    const first = await board.prepare();
    const outcomes = [await board.user.addCard('after the download'), await board.send(first)];
    const second = await board.prepare();
    const pending = board.user.addCard('in the pause', 5 * minuteMs);
    await board.site.sleep(30_000);
    if (isRepeated) outcomes.push(...(await Promise.all([board.send(second), board.send(second)])));
    return { ...(await board.end()), outcomes, pending: await pending };
  },
};
