/** Creating a personal link searches for a key, which takes long enough for its caller to give up. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { personalLinks } from '../../../src/group/personal-links.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { SplitWorld } from '../recovery/split-world.ts';

const machine = defineMachine({
  name: 'list',
  initial: [] as string[],
  may: 'editor',
  apply: (state, item: string) => ({ state: [...state, item], result: 0 }),
});

test.each(['TIMEOUT', 'ABORTED'])('a call that ends with %s during the search adds no link', async (code) => {
  const world = new SplitWorld({ machine, options: {} });
  const { tabs } = world;
  const links = personalLinks(await (await world.user('Ann')).open());
  await tabs.pass(1000);

  const caller = new AbortController();
  const importKey = crypto.subtle.importKey.bind(crypto.subtle);
  let candidates = 0;
  const spy = vi.spyOn(crypto.subtle, 'importKey').mockImplementation((...given) => {
    const isFirstCandidate = given[0] === 'pkcs8' && ++candidates === 1;
    if (isFirstCandidate && code === 'TIMEOUT') tabs.clock.pass(2000);
    if (isFirstCandidate && code === 'ABORTED') caller.abort();
    return importKey(...given);
  });
  onTestFinished(() => spy.mockRestore());

  const creating = links.create({ timeoutMs: 1000, signal: caller.signal });
  await expect(tabs.outcome(creating)).rejects.toMatchObject({ code, outcome: 'not-done' });
  expect(candidates).toBeLessThanOrEqual(32);
  await tabs.pass(1000);
  expect(links.list).toEqual([]);
});
