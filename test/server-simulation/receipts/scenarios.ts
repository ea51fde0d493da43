/** Orders of events that the random steps of the plan `receipts` rarely produce. Each ends with its usual checks. */
import assert from 'node:assert/strict';
import type { Circle, CirclePlan, CircleScript } from './circle.ts';
import { heldMs } from './results.ts';
import { isTold, recoverIfAdvised, reunite, settle } from './reunion.ts';
import type { Sitting } from './sitting.ts';

const plain = { isSensitive: false };
const sensitive = { isSensitive: true };

const script = (plan: Partial<CirclePlan>, play: CircleScript['play'], needs?: string): CircleScript => ({
  plan: { difference: 'value', snapshotEntries: null, ...plan },
  play,
  needs,
});

/** Resolves with the tabs of Ann, who owns the group and has the engine `x`, and of Bo, who has `y`. */
async function meet(circle: Circle): Promise<{ readonly ann: Sitting; readonly bo: Sitting }> {
  const ann = await circle.found('x');
  const bo = await circle.open(await circle.newUser('editor', 'y'));
  await ann.write([plain]);
  assert(await settle(circle), circle.describe());
  return { ann, bo };
}

/** Bo writes if his tab lets him, and then everybody meets. Nothing that Ann was shown may be lost. */
async function expectAnnToWin(circle: Circle, bo: Sitting): Promise<void> {
  await bo.write([plain], 5000);
  await reunite(circle);
  const [ann] = circle.users;
  assert(!circle.results.losses.some(({ author }) => author === ann), 'Ann has lost a result');
}

export const circleScenarios: Readonly<Record<string, CircleScript>> = {
  'the results of a burst beyond a landmark stay': script({ server: 'host', hasRoles: false }, async (circle) => {
    const { ann, bo } = await meet(circle);
    await ann.write(Array.from({ length: 1100 }, () => sensitive));
    // Otherwise Bo's receipt could overtake hers, and win the race.
    await circle.scheduler.sleep(ann.user.browser.computer.latencyMs);
    await expectAnnToWin(circle, bo);
  }),

  'a server appends the receipt that it holds before it shuts down': script({ server: 'host' }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const run = circle.server?.run ?? assert.fail('the server is down');
    await ann.write([sensitive]);
    await circle.scheduler.sleep(500);
    run.terminate();
    await circle.scheduler.until(() => !run.process.isAlive, 30_000);
    await ann.close('leaves');
    await circle.server?.untilServing();
    await expectAnnToWin(circle, bo);
  }),

  'a receipt that matches does not end a later refusal of the replay': script(
    { server: 'signaling' },
    async (circle) => {
      const { ann, bo } = await meet(circle);
      // This receipt follows Ann's checkpoint, so her next visit replays it.
      await ann.write([plain]);
      await bo.close('leaves');
      await circle.scheduler.sleep(1500);
      await ann.write([sensitive]);
      await ann.close('leaves');
      ann.user.engine = 'y';
      const updated = await circle.open(ann.user);
      await circle.scheduler.sleep(3000);
      assert(updated.isStopped, updated.describe());
    },
  ),

  "an author's last receipt counts after her earlier one": script({ server: 'host' }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const { scheduler } = circle;
    ann.user.browser.computer.latencyMs = 100;
    await ann.write([plain]);
    // The server appends the first receipt while the second result is on its way.
    await scheduler.sleep(2450);
    await ann.write([sensitive]);
    await scheduler.sleep(20);
    await ann.close('leaves');
    await scheduler.sleep(1000);
    await expectAnnToWin(circle, bo);
  }),

  "a secondary tab's result stays when the leading tab closes": script({ server: 'signaling' }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const { scheduler } = circle;
    await bo.close('leaves');
    const second = await circle.open(ann.user);
    await scheduler.sleep(3000);
    await second.write([sensitive]);
    await scheduler.sleep(20);
    await ann.close('leaves');
    await scheduler.sleep(3000);
    await expectAnnToWin(circle, await circle.open(bo.user));
  }),

  'a stand-in gives way to an author': script({ server: 'host' }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const { scheduler } = circle;
    // Ann applies the due command later than Bo, so she writes before she would stand in herself.
    ann.user.browser.computer.latencyMs = 200;
    bo.user.browser.computer.latencyMs = 100;
    await ann.write([{ ...plain, timerMs: 4000 }]);
    await scheduler.until(() => bo.group?.state.timer === null, 10_000);
    await scheduler.sleep(4750);
    await ann.write([plain]);
    await scheduler.sleep(1500);
    await expectAnnToWin(circle, bo);
  }),

  'a loser keeps her copy across a recovery': script({ server: 'host', snapshotEntries: 4 }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const { scheduler, server } = circle;
    bo.user.browser.computer.latencyMs = 100;
    const writing = bo.write([sensitive]).then(() => bo.close('leaves'));
    await scheduler.sleep(150);
    await Promise.all([writing, ann.write([plain])]);
    await ann.write(Array.from({ length: 10 }, () => plain));
    await scheduler.sleep(4000);
    await server?.whileDown(async () => {
      await scheduler.sleep(6000);
      await ann.call('recover', (group) => group.recover({ acceptDataLoss: true }));
    });
    await reunite(circle);
    assert.equal(circle.results.losses.length, 1);
  }),

  'a loser keeps her copy if she leaves after a recovery, before any receipt': script(
    { server: 'host', snapshotEntries: 4 },
    async (circle) => {
      const { ann, bo } = await meet(circle);
      const { scheduler, server } = circle;
      server?.copyStore();
      await bo.write([sensitive]);
      await scheduler.sleep(60);
      circle.results.accident({ victim: null, heldMs: heldMs.server });
      await server?.whileDown(() => {
        server.losePower();
        return Promise.resolve(server.storeCopy?.restore());
      });
      while (!bo.hasEnded) await recoverIfAdvised(circle).then(() => scheduler.sleep(500));
      for (const sitting of [ann, bo]) await sitting.close('leaves');
      const returned = await circle.open(bo.user);
      // Nobody stands in while he is the only page, and his snapshot replaces the command.
      await scheduler.sleep(8000);
      await returned.call('snapshot', (group) => group.snapshot());
      await returned.close('crashes');
      await (await circle.open(ann.user)).write(Array.from({ length: 10 }, () => plain));
      await scheduler.sleep(4000);
      await reunite(circle);
    },
    // In some seeds, Ann gets Bo's state instead.
    'copy of a lost result',
  ),

  'a result with its own receipt does not count as lost': script({ server: 'signaling' }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const { scheduler } = circle;
    await circle.open(await circle.newUser('editor', 'y'));
    await ann.write([plain]);
    await scheduler.sleep(2000);
    await bo.write([sensitive]);
    await scheduler.until(() => ann.isStopped, 5000);
    // Her next visit replays her receipt and Bo's in one batch.
    await ann.close('leaves');
    await reunite(circle);
    assert(!isTold(circle, ann.user), 'Ann is told that she has lost a result');
  }),

  "a recovered group continues from the server's checkpoint": script({ server: 'host' }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const { scheduler, server } = circle;
    // No engine can replay both of these.
    for (const author of [ann, bo]) {
      await author.write([sensitive]);
      assert(await settle(circle), circle.describe());
    }
    await bo.close('leaves');
    await scheduler.sleep(1000);
    server?.copyStore();
    await ann.write([plain]);
    await scheduler.sleep(4000);
    await server?.whileDown(() => Promise.resolve(server.storeCopy?.restore()));
    await reunite(circle);
    assert(!('state accepted' in circle.report.counts), 'nobody has the state');
  }),

  "a stand-in waits for the author's receipt after an outage": script({ server: 'host' }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const { scheduler, server } = circle;
    bo.user.browser.computer.latencyMs = 3;
    await ann.write([sensitive]);
    await scheduler.sleep(200);
    await server?.whileDown(() => scheduler.sleep(8000));
    // Bo reaches the server first.
    const term = bo.group?.status().member.term;
    while (bo.group?.status().member.term === term) {
      ann.user.browser.computer.offlineUntil = scheduler.now + 600;
      await scheduler.sleep(100);
    }
    await scheduler.sleep(15_000);
    await expectAnnToWin(circle, bo);
  }),

  "a recovered group continues from its browsers' snapshots": script({ server: 'host' }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const { scheduler, server } = circle;
    server?.copyStore();
    for (const author of [ann, bo]) {
      await author.write([sensitive]);
      assert(await settle(circle), circle.describe());
    }
    await server?.whileDown(() => Promise.resolve(server.storeCopy?.restore()));
    await scheduler.sleep(1000);
    assert.deepEqual((await reunite(circle)).slice(-2), ['A2x', 'B3y']);
  }),

  'an owner accepts her state if a recovery has left nobody with one': script({ server: 'host' }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const { scheduler, server } = circle;
    await bo.close('leaves');
    server?.copyStore();
    // The second command comes too soon after the checkpoint of the first.
    await ann.write([plain]);
    await scheduler.sleep(4000);
    await ann.write([sensitive]);
    await scheduler.sleep(3000);
    await server?.whileDown(async () => {
      server.storeCopy?.restore();
      await ann.close('leaves');
    });
    ann.user.engine = 'y';
    circle.hasNewStores = true;
    await reunite(circle);
    assert('state accepted' in circle.report.counts, 'a member has the state');
  }),

  'a backend does not start from the state that another one has overruled': script(
    { server: 'backend', isResident: true, snapshotEntries: 12 },
    async (circle) => {
      const { bo } = await meet(circle);
      await bo.close('leaves');
      // Only a state that is due for a snapshot compacts the server's log.
      for (let visit = 0; visit < 8; visit++) {
        const tab = await circle.open(bo.user);
        assert(await settle(circle), circle.describe());
        await tab.write([sensitive]);
        await tab.close('leaves');
        await circle.scheduler.sleep(300);
        const marks = (await circle.inBackend((group) => group.read()))?.value.marks;
        assert.equal(marks?.at(-1), `B${visit + 2}x`);
      }
    },
  ),

  'a stopped member keeps a copy if an owner overrules her result': script({ server: 'signaling' }, async (circle) => {
    const { ann, bo } = await meet(circle);
    const cy = await circle.open(await circle.newUser('editor', 'x'));
    await circle.scheduler.sleep(3000);
    await ann.close('leaves');
    for (const author of [bo, cy]) {
      assert(await settle(circle), circle.describe());
      await author.write([sensitive]);
    }
    // Cy's receipt arrives, but her state does not, and her next engine cannot compute it.
    await circle.scheduler.sleep(100);
    await cy.close('leaves');
    assert(await circle.scheduler.until(() => bo.isStopped, 10_000), circle.describe());
    cy.user.engine = 'y';
    circle.hasUpdate = true;
    await reunite(circle);
    assert(
      circle.results.losses.some(({ author }) => author === bo.user),
      'Bo has lost nothing',
    );
  }),

  "the backend's state replaces that of an author, who keeps a copy": script(
    { server: 'backend', isResident: true },
    async (circle) => {
      const { bo } = await meet(circle);
      await circle.inBackend(async () => {
        await bo.write([sensitive]);
        await circle.scheduler.sleep(5000);
      });
      assert.equal((await reunite(circle)).at(-1), 'B2x');
      assert.equal(circle.results.losses.length, 1);
    },
  ),
};
