/** Tests `flotilla/playwright`: each injected fault has its documented effect. */
import type { RegisterCommand } from '../toolkit/simulation/clients/register-machine.ts';
import type { BrowserProfile } from '../toolkit/playwright/browser.ts';
import type { ClusterMember, TabCluster } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';

const append = (value: number): RegisterCommand => ({ id: value, key: 'list', input: { operation: 'append', value } });

type Group = Pick<TabCluster<unknown, unknown, unknown>, 'trace'>;
type Member = ClusterMember<unknown, unknown, unknown>;

test("in a 2:3 partition the majority commits, and the minority's command commits after the partition heals @smoke", async ({
  cluster,
}) => {
  const group = await cluster({ members: 5 });
  const [a, b, c, d, e] = group.members;
  const partition = await group.partition([a, b], [c, d, e]);
  const late = a.propose(append(1), { timeoutMs: Infinity });
  await group.untilLeader([c, d, e]);
  expect(await d.propose(append(2))).toEqual([2]);
  await partition.undo();
  expect(await late).toEqual([2, 1]);
  await expect(group).toHaveOneLeader();
  await expect(group).toAgree();
});

test('`toBeLinearizable` accepts a linearizable history and rejects a read of a value that was never written', () => {
  const put = {
    client: 1,
    id: 1,
    key: 'x',
    input: { operation: 'put', value: 1 },
    invoked: 1,
    output: null,
    returned: 2,
  } as const;
  const get = {
    client: 1,
    id: 2,
    key: 'x',
    input: { operation: 'get', value: null },
    invoked: 3,
    returned: 4,
  } as const;
  expect([put, { ...get, output: 1 }]).toBeLinearizable();
  expect([put, { ...get, output: 2 }]).not.toBeLinearizable();
});

/** How many messages a member has received from another one. */
async function countReceived(group: Group, by: Member, from: Member): Promise<number> {
  const to = (await by.status()).member.id;
  const sender = (await from.status()).member.id;
  const lines = (await group.trace()).trim().split('\n');
  return lines.filter((line) => {
    const { node, name, msg } = JSON.parse(line) as { node: string; name: string; msg?: { from: string } };
    return node === to && name.startsWith('Receive') && msg?.from === sender;
  }).length;
}

test('`cut`, `slow` and `lossy` inject a one-way cut, latency and packet loss @long', async ({ cluster }) => {
  const group = await cluster({ members: 3 });
  const leader = await group.untilLeader();
  const [one, other] = group.members.filter((member) => member !== leader);
  if (one === undefined || other === undefined) throw new Error('there are three members');

  await test.step('a one-way cut lets the other direction through', async () => {
    const cut = await group.cut(leader, one);
    await group.until('the follower has lost its leader', ({ member }) => member.leader === null, [one]);
    const silent = await countReceived(group, one, leader);
    const delivered = await countReceived(group, leader, one);
    await expect.poll(() => countReceived(group, leader, one)).toBeGreaterThan(delivered);
    expect(await countReceived(group, one, leader)).toBe(silent);
    await cut.undo();
    await expect(group).toAgree();
  });

  await test.step('a command goes over a slow link and back', async () => {
    const now = await group.untilLeader();
    const follower = now === one ? other : one;
    // Slows all of the follower's links, because another member could otherwise relay the response.
    const others = group.members.filter((member) => member !== follower);
    const slow = await Promise.all(others.map((member) => group.slow(member, follower, 300)));
    const begun = performance.now();
    await follower.propose(append(1));
    expect(performance.now() - begun).toBeGreaterThanOrEqual(600);
    for (const fault of slow) await fault.undo();
  });

  await test.step('a lossy link loses no message', async () => {
    const lossy = await group.lossy(one, other, 0.3);
    for (const value of [2, 3, 4]) await one.propose(append(value));
    await lossy.undo();
    await expect(group).toAgree();
    expect((await other.state()).values.list).toEqual([1, 2, 3, 4]);
  });
});

test('`throttle` limits the bandwidth, and the links survive a transfer that outlasts their timeout @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 3 });
  const leader = await group.untilLeader();
  for (const member of group.members) if (member !== leader) await group.throttle(leader, member, 16_000);
  const sentBytes = async (): Promise<number> => (await leader.metrics()).traffic.sent.bulk.bytes;
  const before = await sentBytes();
  const begun = performance.now();
  await leader.propose({ ...append(1), key: 'k'.repeat(128_000) }, { timeoutMs: Infinity });
  // Only a lower bound, which a busy machine cannot violate.
  expect(performance.now() - begun).toBeGreaterThanOrEqual(7900);
  // One copy for each follower.
  expect((await sentBytes()) - before).toBeLessThan(3 * 128_000);
  await group.heal();
  await expect(group).toAgree();
});

test('the test cluster can freeze, hide and disconnect a page, shift its clock, and stop the signaling server @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 3 });
  const [a, b, c] = group.members;
  const ticks = (member: typeof a): Promise<number> =>
    member.page.evaluate(() => (globalThis as unknown as { ticks: number }).ticks);
  for (const { page } of [a, b]) {
    await page.evaluate(() => {
      const counting = Object.assign(globalThis, { ticks: 0 });
      setInterval(() => counting.ticks++, 10);
    });
  }

  await test.step('a frozen page does not run', async () => {
    const frozen = await a.freeze();
    const before = await ticks(a);
    const running = await ticks(b);
    const late = a.propose(append(1));
    await expect.poll(() => ticks(b)).toBeGreaterThan(running + 50);
    expect(await b.propose(append(2))).toEqual([2]);
    expect(await ticks(a)).toBe(before);
    await frozen.undo();
    expect(await late).toEqual([2, 1]);
    await expect.poll(() => ticks(a)).toBeGreaterThan(before);
  });

  await test.step('a hidden page reports its visibility state', async () => {
    const visibility = (): Promise<string> => a.page.evaluate(() => document.visibilityState);
    const hidden = await a.hide();
    await expect.poll(visibility).toBe('hidden');
    await hidden.undo();
    await expect.poll(visibility).toBe('visible');
  });

  await test.step('the other members report an offline page as missing', async () => {
    const id = (await a.status()).member.id;
    const offline = await a.offline();
    expect(await a.page.evaluate(() => navigator.onLine)).toBe(false);
    await group.until('a is missed', ({ link }) => link.missing.includes(id), [b, c]);
    await offline.undo();
    await expect(group).toAgree();
  });

  await test.step('only the wall clock jumps', async () => {
    const hour = 3_600_000;
    const ahead = async (): Promise<number> =>
      Math.round(
        (await a.page.evaluate(() => new Date().getTime() - performance.timeOrigin - performance.now())) / hour,
      );
    const jump = await a.jumpClock(5 * hour);
    expect(await ahead()).toBeCloseTo(5);
    await jump.undo();
    expect(await ahead()).toBeCloseTo(0);
  });

  await test.step('the signaling server is down, and comes back', async () => {
    const down = await group.signaling.down();
    await group.until('the server is missed', ({ signaling }) => signaling !== 'connected');
    await down.undo();
    await group.until('the server is back', ({ signaling }) => signaling === 'connected');
  });
});

test('members rejoin after a reload, close, crash, browser kill, full storage and wiped storage @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 3 });
  const [a, b, c] = group.members;
  const id = b.group?.memberId;
  expect(await a.propose(append(1))).toEqual([1]);

  await b.reload();
  await b.close();
  expect(b.isOpen).toBe(false);
  await expect(b.propose(append(0))).rejects.toMatchObject({ code: 'CLOSED', outcome: 'not-done' });
  expect(await a.propose(append(2))).toEqual([1, 2]);
  await b.reopen();
  await b.crash();
  expect(await a.propose(append(3))).toEqual([1, 2, 3]);
  await b.reopen();
  await expect(group).toAgree();

  await group.kill(b);
  expect([a, b, c].map(({ isOpen }) => isOpen)).toEqual([false, false, false]);
  await Promise.all([a, b, c].map((member) => member.reopen()));
  await expect(group).toAgree();
  expect(b.group?.memberId).toBe(id);
  expect((await c.state()).values.list).toEqual([1, 2, 3]);

  const full = await b.fillStorage();
  await a.propose(append(4));
  await group.until('b has stopped', ({ stopped }) => stopped?.code === 'QUOTA_EXCEEDED', [b]);
  await full.undo();
  await b.reload();
  await expect(group).toAgree();

  await b.wipeStorage();
  expect(b.group?.memberId).not.toBe(id);
  const d = await group.join();
  await expect(group).toAgree();
  expect((await d.state()).values.list).toEqual([1, 2, 3, 4]);

  group.timeoutMs = 1000;
  await group.isolate(d);
  await expect(group.untilCommitted(1_000_000)).rejects.toThrow(
    /a b c d have committed 1000000[^]*active fault: isolate d/,
  );
});

test('with one browser per member, killing a browser leaves the other member open @long', async ({ cluster }) => {
  const group = await cluster({ members: 2, isolation: 'browser' });
  const [a, b] = group.members;
  await group.kill(a);
  expect([a.isOpen, b.isOpen]).toEqual([false, true]);
  await a.reopen();
  await expect(group).toAgree();
});

test('a member can join with a different invite, and an error thrown in a page keeps its code and outcome @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 1 });
  const [a] = group.members;
  const reader = await group.join({ invite: await a.evaluate((of) => of.readOnlyInvite) });
  const refused = { name: 'RaftError', code: 'READ_ONLY', outcome: 'not-done' };
  await expect(reader.evaluate((of, command) => of.propose(command), append(1))).rejects.toMatchObject(refused);
  reader.entry = {};
  await reader.reload();
  expect(await reader.propose(append(1))).toEqual([1]);
});

test('a pooled browser is reset and reused for the next group, and is replaced after it was killed', async ({
  clusterBrowsers,
}) => {
  const marksIn = async (profile: BrowserProfile): Promise<readonly boolean[]> => {
    const page = await (await profile.open()).openWindow();
    await page.goto('data:text/html,');
    return page.evaluate(() => ['mark' in globalThis, 'greet' in globalThis]);
  };
  const first = clusterBrowsers.take().assign(async ({ context }) => {
    await context.addInitScript(() => Object.assign(globalThis, { mark: true }));
    await context.exposeBinding('greet', () => 'hello');
  });
  expect(await marksIn(first)).toEqual([true, true]);
  await clusterBrowsers.giveBack(first, []);

  const second = clusterBrowsers.take().assign(() => Promise.resolve());
  expect(second).toBe(first);
  expect((await second.open()).context.pages()).toHaveLength(1);
  expect(await marksIn(second)).toEqual([false, false]);
  await second.kill();
  await clusterBrowsers.giveBack(second, []);
  expect(clusterBrowsers.take()).not.toBe(second);
});

test('`cluster` finds and controls the group in an application page that has no test code @long', async ({
  cluster,
  demo,
}) => {
  const group = await cluster({
    url: ({ signaling, invite }) => `${demo}board/?signaling=${encodeURIComponent(signaling)}${invite ?? ''}`,
  });
  const [a, b, c] = group.members;
  const partition = await group.partition([a], [b, c]);
  await a.page.getByLabel('New card in To do').fill('Buy paint');
  await a.page.getByLabel('New card in To do').press('Enter');
  await group.untilLeader([b, c]);
  await partition.undo();
  await expect(group).toAgree();
  await expect(c.page.getByRole('region', { name: 'To do' })).toContainText('Buy paint');
});
