/**
 * Chooses the lab's initial view: the run or lesson in the URL, or else what this tab showed before, or else a cluster
 * that is about to elect its leader.
 */
import { lessons } from '../lessons/all.ts';
import type { Lesson } from '../lessons/lesson.ts';
import { tasks } from '../tasks/all.ts';
import type { Task } from '../tasks/task.ts';
import { readAddress, unpackRun } from './address.ts';
import { Player } from './player.ts';
import { expireRunLink } from './run-link.ts';
import { startWorker } from './start-worker.ts';
import { restoreTabRun, saveTabRun } from './tab-run.ts';
import { fileInLink } from './trace-link.ts';

/** The first election of this run begins a moment after the page opens. */
const welcome = { setup: { seed: 7 }, until: 900 };

/** The latest moment that an address may name: all before it is computed first. */
const longestMs = 30 * 60_000;

export interface Opening {
  readonly lesson: Lesson | null;
  /** The step of the lesson to begin with, from 0. */
  readonly step: number;
  readonly task: Task | null;
  /** The player shows what the student had done in the lesson or task, in place of its own run. */
  readonly isResumed: boolean;
  /** Why the address could not be followed. */
  readonly problem: string | null;
}

let only: Player | null = null;
let opening: Promise<Opening> | null = null;

/** One for the page, however often it renders. */
export function thePlayer(): Player {
  only ??= new Player(startWorker());
  return only;
}

export function openFirst(player: Player): Promise<Opening> {
  opening ??= open(player).finally(() => {
    expireRunLink(player);
    saveTabRun(player);
  });
  return opening;
}

async function open(player: Player): Promise<Opening> {
  const asked = readAddress(location.hash);
  const opened = { lesson: null, step: 0, task: null, isResumed: false, problem: null };
  let problem: string | null = null;
  if (asked?.kind === 'lesson') {
    const lesson = lessons.find(({ id }) => id === asked.id);
    if (lesson !== undefined) return { ...opened, lesson, step: asked.step, ...(await resume(player)) };
    problem = `There is no lesson ${asked.id}.`;
  }
  if (asked?.kind === 'task') {
    const task = tasks.find(({ id }) => id === asked.id);
    if (task !== undefined) return { ...opened, task, ...(await resume(player)) };
    problem = `There is no task ${asked.id}.`;
  }
  if (asked?.kind === 'seed') {
    await player.watchSeed(asked.seed);
    show(player, asked.at);
    return opened;
  }
  if (asked?.kind === 'run') {
    try {
      const run = await unpackRun(asked.data);
      await player.open(run, Math.max(run.actions.at(-1)?.[0] ?? 0, Math.min(asked.at ?? 0, longestMs)));
      show(player, asked.at);
      return opened;
    } catch (error) {
      problem = `This link does not contain a valid run: ${error instanceof Error ? error.message : String(error)}`;
    }
  }
  if (asked?.kind === 'trace') {
    try {
      await player.watchFiles([await fileInLink(asked.data)]);
      player.goToEnd();
      return opened;
    } catch (error) {
      problem = error instanceof Error ? error.message : String(error);
    }
  }
  try {
    if (await restoreTabRun(player)) return { ...opened, problem };
  } catch (error) {
    problem ??= notRestored(error);
  }
  await player.begin(welcome.setup, welcome.until);
  // With reduced motion, the user starts the playback.
  if (!matchMedia('(prefers-reduced-motion: reduce)').matches) player.play();
  return { ...opened, problem };
}

const notRestored = (error: unknown): string =>
  `What this tab showed cannot be restored: ${error instanceof Error ? error.message : String(error)}`;

/** Restores the student's run in a lesson or task. Without one, that opens its cluster itself. */
function resume(player: Player): Promise<Partial<Opening>> {
  return restoreTabRun(player, location.hash).then(
    (isResumed) => ({ isResumed }),
    (error: unknown) => ({ problem: notRestored(error) }),
  );
}

/** Stands still at a moment, or plays from the beginning. */
function show(player: Player, at: number | null): void {
  player.seek(at ?? 0);
  if (at === null) player.play();
}
