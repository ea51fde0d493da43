/** Which predicted rejections `submit` returns at once, and which it leaves to the group. */
import { assert, describe, expect, onTestFinished, test, vi } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { developmentMode } from '../../src/features/development/development-mode.ts';
import { type ApplyContext, defineMachine, trackSync } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';

let machines = 0;

/** Its state counts the commands for which `allows` was true. */
const gate = (allows: (context: ApplyContext) => boolean) =>
  defineMachine({
    name: `gate-${++machines}`,
    initial: 0,
    apply(passed, _command: null, context) {
      if (!allows(context)) throw new Error('Try again.');
      return { state: passed + 1, result: null };
    },
  });

describe.each(['production', 'development'])('C51 `submit` in %s', (mode) => {
  async function play(allows: (context: ApplyContext) => boolean) {
    vi.stubEnv('NODE_ENV', mode);
    onTestFinished(() => void vi.unstubAllEnvs());
    const cluster = await openCluster({ machine: developmentMode(gate(allows)), members: 1 });
    onTestFinished(() => cluster.close());
    const [player] = cluster.members;
    assert(player);
    return { cluster, group: player.group, sync: trackSync(player.group) };
  }

  test.each<[string, (context: ApplyContext) => boolean]>([
    ['Math.random', () => Math.random() < 1e-9],
    ['context.random', ({ random }) => random.below(1e9) === 0],
  ])('sends a command that a draw from %s has rejected, however bad its odds', async (_, allows) => {
    const { cluster, group, sync } = await play(allows);
    const { error, proposed } = sync.submit(null);
    assert(proposed);
    expect([error, group.predict(proposed).kind]).toEqual([undefined, 'unknown']);
    await expect(cluster.wait(proposed)).rejects.toMatchObject({ code: 'REJECTED', userMessage: 'Try again.' });
  });

  test.each<[string, (context: ApplyContext) => boolean]>([
    ['Math.random', () => Math.random() < 0.5],
    ['the index', ({ index }) => seededRandom(index).below(2) === 0],
  ])('a player who repeats a roll from %s passes about every other time', async (_, allows) => {
    const { cluster, group, sync } = await play(allows);
    for (let attempt = 0; attempt < 40; attempt++) {
      expect(sync.submit(null).error).toBeUndefined();
      await cluster.advance(200);
    }
    expect(group.state).toBeGreaterThan(8);
    expect(group.state).toBeLessThan(32);
  });

  test('refuses at once if the rules have read their context, but drawn nothing', async () => {
    const { sync } = await play(
      ({ index, term, time, wallTime, random }) => [index, term, time, wallTime, random].length < 5,
    );
    expect(sync.submit(null).error?.userMessage).toBe('Try again.');
  });
});
