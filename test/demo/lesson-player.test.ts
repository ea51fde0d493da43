/** Tests that a lesson shows the same state at each position, regardless of the navigation that led there. */
import { expect, it } from 'vitest';
import { election } from '../../demo/lessons/first-lessons.ts';
import { LessonPlayer, type Stage } from '../../demo/lessons/lesson-player.ts';
import { rehearse } from '../../demo/lessons/rehearsal.ts';
import { readSetup } from '../../toolkit/simulation/cluster-actions.ts';

const lesson = { ...election, steps: election.steps.slice(0, 2) };
const scenes = rehearse(lesson);
const [first, last] = scenes;
if (first === undefined || last === undefined) throw new Error('the lesson has two steps');
const places = lesson.steps.flatMap((_, step) => [`${step} introduced`, `${step} playing`, `${step} shown`]);

/** A fake player whose time advances only through `pass`. */
class StillPlayer implements Stage {
  frame: Stage['frame'] = { isPlaying: false, run: { setup: readSetup({}), actions: [] }, time: 0, recorded: null };
  recording = { end: 0 };
  #listener = (): void => undefined;

  begin = async (): Promise<void> => Promise.resolve();
  rehearse = async (): Promise<typeof scenes> => Promise.resolve(scenes);
  setSpeed = (): void => undefined;
  play = (): void => void (this.frame = { ...this.frame, isPlaying: true });
  pause = (): void => void (this.frame = { ...this.frame, isPlaying: false });
  open = async (run: Stage['frame']['run'], time = 0): Promise<void> => {
    await moments(5);
    this.recording = { end: time };
    this.frame = { ...this.frame, run, time, recorded: null };
  };
  seek = (time: number): void => {
    expect(time).toBeLessThanOrEqual(this.recording.end);
    this.frame = { ...this.frame, time };
  };
  subscribe = (listener: () => void): (() => void) => {
    this.#listener = listener;
    return () => undefined;
  };
  pass(ms: number): void {
    const time = this.frame.time + ms;
    this.recording = { end: Math.max(time, this.recording.end) };
    this.frame = { ...this.frame, time };
    this.#listener();
  }
}

/** Yields for `count` microtasks. */
async function moments(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await Promise.resolve();
}
const settled = async (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

it('every sequence of next, back and wait shows the same state at the same lesson position', async () => {
  const seen = new Map<string, string>();
  const longest = 5;
  for (let way = 0; way < 3 ** longest; way++) {
    const player = new StillPlayer();
    const course = new LessonPlayer(lesson, player);
    course.start();
    let at = 0;
    for (const move of way.toString(3).padStart(longest, '0')) {
      // Varies the delay, because a visitor may navigate before the player has finished loading.
      await moments(way % 11);
      if (move === '0') {
        expect(course.next()).toBe(at < places.length - 1);
        at = Math.min(at + 1, places.length - 1);
      } else if (move === '1') {
        expect(course.back()).toBe(at > 0);
        // Going back from the end of a step returns to its start, skipping the playing phase.
        at = Math.max(0, at - (at % 3 === 2 ? 2 : 1));
      } else {
        await settled();
        if (at % 3 !== 1) continue;
        player.pass(60_000);
        at++;
      }
      const { step, phase } = course.state.place;
      expect(`${step} ${phase}`).toBe(places[at]);
    }
    await settled();
    expect(player.frame.isPlaying).toBe(at % 3 === 1);
    const shown = JSON.stringify([player.frame.run, player.frame.time]);
    const place = places[at] ?? '';
    expect(seen.get(place) ?? shown).toBe(shown);
    seen.set(place, shown);
  }
  expect(seen.size).toBe(Math.min(longest + 1, places.length));
});

it('a lesson can open at any step, and opens at its end if the step is past the last one', async () => {
  for (const [step, moment] of [first.begin, last.begin, last.end].entries()) {
    const player = new StillPlayer();
    const course = new LessonPlayer(lesson, player, step);
    course.start();
    await settled();
    expect(player.frame.time).toBe(moment);
    expect(course.next()).toBe(step < lesson.steps.length);
  }
});

it("a visitor's own actions on the cluster are discarded when the lesson continues", async () => {
  const player = new StillPlayer();
  const course = new LessonPlayer(lesson, player);
  course.start();
  course.next();
  await settled();
  await player.open({ ...first.run, actions: [[10, { kind: 'heal-all' }]] }, 20);
  player.pass(60_000);
  expect(course.state.place.phase).toBe('playing');
  course.next();
  await settled();
  expect(player.frame.time).toBe(first.end);
  expect(player.frame.run).toBe(first.run);
});

it("the visualizer's play button plays the current lesson step to its end", async () => {
  const player = new StillPlayer();
  const course = new LessonPlayer(lesson, player);
  course.start();
  await settled();
  player.play();
  player.pass(10);
  expect(course.state.place.phase).toBe('playing');
  player.pass(60_000);
  expect(course.state.place.phase).toBe('shown');
  await settled();
  expect(player.frame.time).toBe(first.end);
});
