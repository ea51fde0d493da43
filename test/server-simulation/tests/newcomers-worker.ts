/** The worker thread of `newcomers.long.test.ts`: newcomers to a group that the real server leads, in virtual time. */
import assert from 'node:assert/strict';
import { parentPort } from 'node:worker_threads';
import type { Raft } from '../../../src/core/raft.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { useGlobals } from '../world/globals.ts';
import { HostedSite, type Page, type SiteInit } from './hosted-site.ts';

export interface NewcomerRun extends Omit<SiteInit, 'settings'> {
  /** What the only page does between its deletion and the newcomer's arrival. */
  readonly page: 'stays' | 'freezes' | 'leaves at once' | 'leaves soon' | 'leaves later';
  /** The size of a card that stays. */
  readonly stateBytes?: number;
  /** The number of small commands before that card. */
  readonly commands?: number;
  /** How often the page writes and pauses, and the server restarts, before all that. */
  readonly restarts?: number;
  readonly maxGroupBytes?: number;
}

export interface NewcomerResult {
  /** Whether the newcomer's log has the deleted text. */
  readonly hasText: boolean;
  /** Whether its session table has the result of the deletion. */
  readonly hasResult: boolean;
  readonly serverLog: 'whole' | 'compacted';
  readonly hasServerSnapshot: boolean;
  /** Whether the page has stored no snapshot. */
  readonly isPageUnchanged: boolean;
  readonly joinMs: number;
}

const raftOf = ({ board }: Page): Raft => board.control.replica().member.components.raft;

async function visit(scheduler: Scheduler, run: NewcomerRun): Promise<NewcomerResult> {
  const compaction = { entries: run.restarts === undefined ? 1000 : 20, trailingEntries: 2 };
  const site = new HostedSite(scheduler, { ...run, settings: { maxGroupBytes: run.maxGroupBytes ?? 1e6, compaction } });
  const pause = (ms: number): Promise<unknown> => scheduler.until(() => false, ms);
  const ann = await site.createHosted();
  for (let restart = 0; restart < (run.restarts ?? 0); restart++) {
    for (let i = 0; i < 8; i++) await ann.write('kept', 1);
    await pause(15_000);
    await site.restart();
  }
  for (let i = 0; i < (run.commands ?? 0); i++) await ann.write('kept', 1);
  await ann.write('kept', run.stateBytes ?? 1);
  await ann.tab.run(() => ann.board.propose(['card', 'hunter2', 0]));
  await ann.write('card', 0, 40);
  if (run.page === 'leaves soon') await pause(2000);
  if (run.page === 'leaves later') await pause(15_000);
  if (run.page === 'freezes') ann.tab.freeze(60_000);
  if (run.page.startsWith('leaves')) {
    await ann.tab.close();
    await pause(5000);
    await site.restart();
  }
  const startedAt = scheduler.now;
  const guest = await site.join(ann.board.invite);
  await site.until(() => guest.board.state.card === '');
  const joinMs = scheduler.now - startedAt;
  const [, sessions = assert.fail()] = guest.board.control.replica().member.components.machine.shared();
  const server = site.deps.host.replicaOf(ann.board.id) ?? assert.fail('the group is not loaded');
  return {
    hasText: JSON.stringify(guest.board.log(100)).includes('hunter2'),
    hasResult: Buffer.from(sessions).includes('x'.repeat(40)),
    serverLog: server.member.components.raft.startIndex === 0 ? 'whole' : 'compacted',
    hasServerSnapshot: server.member.components.raft.snapshot !== null,
    isPageUnchanged: raftOf(ann).snapshot === null,
    joinMs,
  };
}

async function play(run: NewcomerRun): Promise<unknown> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(1, 0));
  const outcomes: unknown[] = [];
  void visit(scheduler, run)
    .catch((error: unknown) => (error instanceof Error ? error.stack : String(error)))
    .then((outcome) => outcomes.push(outcome));
  await scheduler.run(() => outcomes.length > 0 || scheduler.now > 1_000_000);
  return outcomes[0] ?? 'the script did not end';
}

parentPort?.on('message', (run: NewcomerRun) => void play(run).then((result) => parentPort?.postMessage(result)));
