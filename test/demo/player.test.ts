/** Tests that the player never mixes two runs. The real worker module runs in this thread, one request at a time. */
import { afterAll, beforeEach, expect, test, vi } from 'vitest';
import { Player } from '../../demo/lab/player.ts';
import type { Reply, Request } from '../../demo/lab/protocol.ts';
import { election as lesson } from '../../demo/lessons/first-lessons.ts';
import { election, linesOf } from '../toolkit/trace/read-traces.ts';

let receive: (event: { data: Request }) => void = () => undefined;
let frames: ((now: number) => void)[] = [];
let now = 0;

const worker = {
  onmessage: (_: { data: Reply }): void => undefined,
  postMessage(data: Request): void {
    receive({ data });
  },
};

vi.stubGlobal('addEventListener', (_: string, listener: typeof receive) => (receive = listener));
vi.stubGlobal('postMessage', (data: Reply) => {
  worker.onmessage({ data });
});
vi.stubGlobal('requestAnimationFrame', (draw: (now: number) => void) => frames.push(draw));
await import('../../demo/lab/worker.ts');
afterAll(() => vi.unstubAllGlobals());
beforeEach(() => {
  frames = [];
});

function drawFrame(): void {
  now += 100;
  for (const draw of frames.splice(0)) draw(now);
}

/** Returns a player at the end of a cluster's recording. */
async function playerAtEnd(): Promise<Player> {
  const player = new Player(worker as unknown as Worker);
  await player.begin({ seed: 7 }, 20_000);
  return player;
}

/** Resolves after all earlier requests, because the worker answers in order. */
const settled = (player: Player): Promise<unknown> => player.rehearse({ ...lesson, steps: [] });

const trace = (): File[] => [new File([linesOf(...election)], 'raft.jsonl')];

const replacements: [string, (player: Player) => Promise<void>][] = [
  ['a trace', (player) => player.watchFiles(trace())],
  ['another cluster', (player) => player.begin({ seed: 3, members: 3 }, 500)],
  ['a branch', (player) => player.goTo({ run: player.frame.run, end: 500, time: 500 })],
];

const disturbances: [string, (player: Player) => Promise<void> | void][] = [
  [
    'playback',
    (player) => {
      player.play();
      drawFrame();
      drawFrame();
      player.pause();
    },
  ],
  ['a step', (player) => player.stepForward()],
];

const contentOf = ({ recording }: Player): object => ({ records: recording.records.length, end: recording.end });

test.each(replacements)('%s is unchanged by what was requested of the cluster before it', async (_, replace) => {
  const undisturbed = await playerAtEnd();
  await replace(undisturbed);
  for (const [name, disturb] of disturbances) {
    const player = await playerAtEnd();
    await Promise.all([replace(player), disturb(player)]);
    await settled(player);
    expect(contentOf(player), name).toEqual(contentOf(undisturbed));
  }
});

test.each([0, 20_000])('an action at %i ms neither enters nor replaces a trace that is being read', async (time) => {
  const player = await playerAtEnd();
  player.seek(time);
  await Promise.all([player.watchFiles(trace()), player.act({ kind: 'add' })]);
  expect(player.frame.refusal).toContain('This is a recording');
  player.goToEnd();
  expect([...player.frame.picture.members.keys()]).toEqual(['a', 'b']);
});

test('an action that rewinds the cluster ends before a trace opens', async () => {
  const player = await playerAtEnd();
  player.seek(10_000);
  await Promise.all([player.act({ kind: 'add' }, { kind: 'add' }), player.watchFiles(trace())]);
  player.goToEnd();
  expect([...player.frame.picture.members.keys()]).toEqual(['a', 'b']);
  expect(player.recording.records[0]).toMatchObject({
    text: expect.stringMatching(/Commands were not compared/) as string,
  });
});

test('the cluster plays on after a file turns out to be no trace', async () => {
  const player = await playerAtEnd();
  player.play();
  const opened = player.watchFiles([new File(['text'], 'notes.txt')]);
  drawFrame();
  await expect(opened).rejects.toThrow('not a valid trace');
  await settled(player);
  drawFrame();
  await settled(player);
  expect(player.recording.end).toBeGreaterThan(20_000);
  expect(player.frame.awaited).toBeNull();
});
