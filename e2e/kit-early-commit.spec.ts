/** Tests the option `earlyCommit` of the `cluster` fixture, and `runChaos` in real tabs that commit early. */
import { EarlyCommits } from '../test/early-commits.ts';
import { joinGroup } from '../src/node/index.ts';
import { registers, type RegisterCommand } from '../toolkit/simulation/clients/register-machine.ts';
import { runChaos } from '../toolkit/testing/index.ts';
import { expect, test } from './fixtures.ts';

const put = (id: number): RegisterCommand => ({ id, key: 'key', input: { operation: 'put', value: id } });
/** How long the member in Node stalls before it acknowledges entries. The kit cannot slow its link. */
const stallMs = 200;
const warnings = (): readonly string[] => test.info().annotations.map(({ description = '' }) => description);

const earlyCommitsOf = async (group: { trace(): Promise<string> }): Promise<EarlyCommits> =>
  EarlyCommits.inLines((await group.trace()).split('\n'));

for (const earlyCommit of [true, false]) {
  test(`the built-in page follows \`earlyCommit: ${earlyCommit}\`, and \`toAgree\` waits for the leader @long`, async ({
    cluster,
  }) => {
    const group = await cluster({ members: 2, ...(!earlyCommit && { earlyCommit }) });
    const [a, b] = group.members;
    await group.slow(a, b, 200);
    await b.propose(put(1));
    await expect(group).toAgree();
    expect((await a.state()).values).toEqual({ key: 1 });
    const { count, offers } = await earlyCommitsOf(group);
    expect([count > 0, offers > 0]).toEqual([earlyCommit, earlyCommit]);
    expect(warnings()).toEqual([]);
  });
}

test('a member in Node commits early under a page that has not asked @long', async ({ cluster, profile }) => {
  const [page] = (await cluster({ members: 1 })).members;
  const invite = page.group?.invite ?? '';
  const member = await joinGroup({
    machine: registers,
    invite,
    directory: profile,
    earlyCommit: true,
    waiting: () => undefined,
  });
  try {
    await page.evaluate(({ members }, id) => members.promote(id), member.memberId);
    const early = new EarlyCommits();
    member.on('trace', early.observe);
    // On loopback, an acknowledgement can arrive before the leader has stored the entry, and no offer is needed then.
    member.on('trace', ({ name }) => {
      if (name === 'TakeEntries') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, stallMs);
    });
    await expect.poll(() => member.propose(put(1)).then(() => early.count)).toBeGreaterThan(0);
    expect((await page.read()).values).toEqual({ key: 1 });
  } finally {
    member.close();
  }
});

test("options of the built-in page are reported with an application's page", async ({ cluster, lists }) => {
  await cluster({ ...lists(), members: 0, earlyCommit: true, outbox: true, snapshotEntries: 5 });
  expect(warnings()).toEqual(
    ['outbox', 'earlyCommit', 'snapshotEntries'].map((name) =>
      expect.stringContaining(`\`${name}\` applies only to the built-in page`),
    ),
  );
  await expect(cluster({ earlyCommit: 'yes' as unknown as boolean })).rejects.toThrow('earlyCommit');
});

for (const [where, options] of [
  ['among browsers', {}],
  ['with a server', { server: true }],
] as const) {
  test(`R28 a history with early commits is linearizable under random faults, ${where} @long`, async ({ cluster }) => {
    const group = await cluster({ ...options, snapshotEntries: 50 });
    const before = await earlyCommitsOf(group);
    const print = (line: string): boolean => process.stdout.write(`${line}\n`);
    const { history, faults, operations } = await runChaos(group, { durationMs: 30_000, print });
    expect(history).toBeLinearizable();
    const { count } = await earlyCommitsOf(group);
    print(`${operations} operations and ${count} early commits under: ${faults.join(', ')}`);
    expect(count).toBeGreaterThan(before.count + 10);
  });
}
