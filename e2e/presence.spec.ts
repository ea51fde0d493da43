/** Presence in real tabs over real links. */
import { expect, test } from '../toolkit/playwright/index.ts';
import type { Member } from './registers.ts';

/** Globals in which a page records events for the test. */
interface Notes {
  moves: { readonly x: number }[];
  happened: string[];
  isEnough?: true;
}

const show = (member: Member, value: unknown): Promise<void> =>
  member.evaluate(({ presence }, given) => presence.set(given), value);

const seen = (member: Member): Promise<unknown[]> =>
  member.evaluate(({ presence }) => presence.others.map(({ value }) => value));

test('presence values appear in every tab, and disappear when their tab freezes, closes or crashes @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 3 });
  const { members } = group;
  const [first, second, third] = members;
  for (const member of members) await show(member, { name: member.name });
  for (const member of members) await expect.poll(async () => (await seen(member)).length).toBe(2);

  await test.step('cursor updates are rate-limited and stay out of the log', async () => {
    expect(((await seen(third)) as { name: string }[]).map(({ name }) => name).sort()).toEqual(['a', 'b']);
    for (const member of [second, third]) {
      await member.evaluate(({ presence }) => {
        const notes = Object.assign(globalThis as unknown as Notes, { moves: [] });
        presence.on('update', ({ value }) => (notes.moves as unknown[]).push(value));
      });
    }
    const moving = first.evaluate(async ({ presence }) => {
      const start = performance.now();
      const turns = new MessageChannel();
      let x = 0;
      while (!('isEnough' in globalThis)) {
        // Moves faster than updates are sent, also on a slow machine.
        for (let i = 0; i < 10; i++) presence.update({ x: ++x });
        await new Promise((resolve) => {
          turns.port1.onmessage = resolve;
          turns.port2.postMessage(null);
        });
      }
      return { moves: x, ms: performance.now() - start };
    });
    const movesOf = ({ page }: Member) => page.evaluate(() => (globalThis as unknown as Notes).moves);
    for (const member of [second, third]) {
      await expect.poll(async () => (await movesOf(member)).length).toBeGreaterThan(20);
    }
    await first.page.evaluate(() => Object.assign(globalThis, { isEnough: true }));
    const { moves, ms } = await moving;
    const last = { name: 'a', x: moves };
    for (const member of [second, third]) {
      await expect.poll(() => seen(member)).toContainEqual(last);
      const came = await movesOf(member);
      expect(came.at(-1)).toEqual(last);
      expect(came.map(({ x }) => x)).toEqual(came.map(({ x }) => x).toSorted((a, b) => a - b));
      // Twenty per second, plus a third, in case all pauses are as short as allowed.
      expect(came.length).toBeLessThanOrEqual((ms / 1000) * 20 * (4 / 3) + 2);
      expect(came.length).toBeLessThan(moves);
    }
    for (const member of members) {
      // The log has only the empty entries with which leaders begin their terms.
      const commands = await member.evaluate((of) => of.log(1000).map(({ command }) => command));
      expect(commands.filter((command) => command !== null)).toEqual([]);
    }
  });

  await test.step('a frozen tab disappears before its presence expires, and is back when it wakes', async () => {
    await show(first, { name: 'a' });
    const frozen = await second.freeze();
    await expect.poll(() => seen(first), { timeout: 30_000 }).toEqual([{ name: 'c' }]);
    await frozen.undo();
    await expect.poll(() => seen(first)).toContainEqual({ name: 'b' });
    for (const member of [first, second, third]) {
      await expect.poll(async () => (await member.status()).link.missing).toEqual([]);
    }
  });

  await test.step('a closing tab announces that it is leaving before its links close', async () => {
    const leaver = (await third.status()).member.id;
    for (const member of [first, second]) {
      await member.evaluate((of, id) => {
        const { happened } = Object.assign(globalThis as unknown as Notes, { happened: [] as string[] });
        of.presence.on('leave', () => happened.push('left'));
        of.on('status', (status) => {
          const isLinked = status.member.members.some((peer) => peer.id === id && peer.connected);
          if (!isLinked && !happened.includes('link gone')) happened.push('link gone');
        });
      }, leaver);
    }
    await third.close();
    for (const member of [first, second]) {
      await expect
        .poll(() => member.page.evaluate(() => (globalThis as unknown as Notes).happened))
        .toEqual(['left', 'link gone']);
      expect(await seen(member)).toHaveLength(1);
    }

    await second.reload();
    await show(second, { name: 'b, again' });
    await expect.poll(() => seen(first)).toEqual([{ name: 'b, again' }]);
    await expect.poll(() => seen(second)).toEqual([{ name: 'a' }]);
  });

  await test.step('a crashed tab disappears before its presence expires', async () => {
    await third.reopen();
    await show(third, { name: 'c, again' });
    for (const member of [first, second]) await expect.poll(() => seen(member)).toContainEqual({ name: 'c, again' });
    await third.crash();
    for (const member of [first, second]) {
      await expect.poll(async () => (await seen(member)).length, { timeout: 30_000 }).toBe(1);
    }
  });
});

test('N8 24 pages on a server keep at most 21 direct links, and see each other @alone', async ({ cluster }) => {
  test.setTimeout(900_000);
  const size = 24;
  const group = await cluster({ members: 2, server: true, timeoutMs: 120_000 });
  while (group.members.length < size) await group.join();
  for (const member of group.members) await show(member, { name: member.name });
  const waiting = { timeout: 120_000 };
  for (const member of group.members)
    await expect.poll(async () => (await seen(member)).length, waiting).toBe(size - 1);
  const linksOf = async (member: Member): Promise<number> => {
    const { members } = (await member.status()).member;
    // The server is a member too.
    return members.filter(({ connected, isSelf }) => connected && !isSelf).length - 1;
  };
  const links = async () => (await Promise.all(group.members.map(linksOf))).sort((one, other) => one - other);
  await expect.poll(links, waiting).toEqual([...Array<number>(size - 1).fill(21), size - 1]);
  await group.members.at(-1)?.propose({ id: 1, key: 'last', input: { operation: 'put', value: 1 } });
  await expect(group).toAgree();
});
