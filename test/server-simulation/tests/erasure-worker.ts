/** The worker thread of `erasures.long.test.ts`. It posts its scenarios' titles, and plays those that it is sent. */
import assert from 'node:assert/strict';
import { parentPort } from 'node:worker_threads';
import { type ErasureWorld, list, play } from './erasure-world.ts';

type Scenario = (world: ErasureWorld) => Promise<void>;

const scenarios = new Map<string, Scenario>();
const unsaved = ['draft', 'history', 'kept'];
const everywhere = ['copy', ...unsaved];

const work = (world: ErasureWorld, name: string) => world.visit((tab) => world.work(tab, name));
const isTold = (world: ErasureWorld) => world.visit((tab) => world.erasureNotice(tab) !== undefined);

async function assertPlaces(world: ErasureWorld, name: string, expected: readonly string[]): Promise<void> {
  assert.deepEqual({ [name]: await world.placesOf(name) }, { [name]: expected });
}

/** Returns a backup from well before the log's end. */
async function earlyBackup(world: ErasureWorld): Promise<string> {
  const backup = await world.backup();
  await world.raiseIndex(30);
  return backup;
}

/** Ann works at a high index, and a rollback leaves her a copy. */
async function loseWork(world: ErasureWorld, name: string): Promise<void> {
  const backup = await earlyBackup(world);
  await work(world, name);
  await world.rollBack(backup);
  await world.visit();
  await assertPlaces(world, name, everywhere);
}

scenarios.set('an erasure reaches every place, and its notice stays until a tab dismisses it', async (world) => {
  await loseWork(world, 'old');
  const first = await world.open();
  const second = await world.open();
  await world.erase('cy');
  await assertPlaces(world, 'old', []);
  for (const { sync } of [first, second]) {
    const ids = sync?.getSnapshot().notices.map(({ id }) => id);
    assert.deepEqual(ids, ['status', 'erased']);
  }
  await world.work(second, 'new');
  await world.close(first);
  const reloaded = await world.open();
  const dismiss = world.erasureNotice(reloaded)?.actions[0] ?? assert.fail('the reload has lost the notice');
  await world.in(reloaded, () => dismiss.run([]));
  await world.settle();
  assert.equal(world.erasureNotice(second), undefined);
  assert.equal(await isTold(world), false);
  await assertPlaces(world, 'new', unsaved);
});

scenarios.set('a page without a tracker or a history erases too, and the user is told later', async (world) => {
  await loseWork(world, 'old');
  await world.visit(() => world.erase('cy'), { isTracked: false, history: false });
  await assertPlaces(world, 'old', []);
  assert.equal(await isTold(world), true);
});

scenarios.set('an erasure that deletes no unsaved work has no notice', async (world) => {
  await world.visit((tab) => world.in(tab, () => tab.group.propose('saved old')));
  await assertPlaces(world, 'old', ['history']);
  await world.erase('cy', 'old');
  assert.equal(await isTold(world), false);
  await assertPlaces(world, 'old', []);
});

for (const index of ['lower', 'equal', 'higher'] as const) {
  scenarios.set(`erasing the same user again after a rollback deletes, at an index that is ${index}`, async (world) => {
    const backup = await world.backup();
    await world.raiseIndex(60);
    await world.erase('cy');
    await work(world, 'between');
    const earlier = await world.erasedAt();
    await world.rollBack(backup);
    const tab = await world.open();
    await assertPlaces(world, 'between', everywhere);
    await world.erase('cy', { lower: 0, equal: earlier, higher: earlier + 10 }[index]);
    assert.equal(Math.sign((await world.erasedAt()) - earlier), { lower: -1, equal: 0, higher: 1 }[index]);
    assert.ok(world.erasureNotice(tab));
    await assertPlaces(world, 'between', []);
  });
}

const absences: Record<string, (world: ErasureWorld, backup: string) => Promise<void>> = {
  async 'an erasure and a rollback to before it'(world, backup) {
    await world.erase('eve', 'old');
    await world.rollBack(backup);
  },
  async 'a rollback and an erasure'(world, backup) {
    await world.rollBack(backup);
    await world.erase('eve');
  },
  async 'a repeated erasure and a recovery'(world) {
    await world.erase('cy', 'old');
    await world.rollBack(await world.backup());
  },
  async 'a rollback, a repeated erasure and a recovery'(world, backup) {
    await world.rollBack(backup);
    await world.erase('cy');
    await world.rollBack(await world.backup());
  },
};

for (const [absence, happen] of Object.entries(absences)) {
  for (const isReleased of [false, true]) {
    const whose = isReleased ? "an earlier release's items" : 'its items';
    scenarios.set(`a browser that has missed ${absence} deletes ${whose}`, async (world) => {
      const backup = await earlyBackup(world);
      await world.erase('cy');
      await work(world, 'old');
      if (isReleased) await world.asIfReleased();
      await happen(world, backup);
      assert.equal(await isTold(world), true);
      await assertPlaces(world, 'old', []);
      await work(world, 'new');
      await world.visit();
      await assertPlaces(world, 'new', unsaved);
    });
  }
}

for (const isProcess of [false, true]) {
  scenarios.set(`an open copy is deleted once its ${isProcess ? 'process' : 'tab'} closes it`, async (world) => {
    world.browser.isProcess = isProcess;
    await loseWork(world, 'old');
    const tab = await world.open({ isTracked: false });
    const [record = assert.fail('there is no copy')] = await world.copies();
    const copy = await world.in(tab, () => tab.host.open(list, record));
    await world.erase('cy');
    await assertPlaces(world, 'old', ['copy']);
    await world.in(tab, () => copy.close());
    await world.scheduler.sleep(10_000);
    assert.deepEqual(await world.copies(), []);
  });
}

scenarios.set('a process deletes a copy after comparing it with the group', async (world) => {
  world.browser.isProcess = true;
  const backup = await world.backup();
  await world.visit((tab) => world.in(tab, () => tab.group.propose('saved old')));
  await world.rollBack(backup);
  await world.erase('cy');
  assert.equal(await isTold(world), true);
  assert.deepEqual(await world.copies(), []);
});

scenarios.set('an erasure continues after a crash and a failure, and spares what was made since', async (world) => {
  await loseWork(world, 'old');
  const tab = await world.open({ isTracked: false });
  world.browser.beforeRemoval = () => new Promise(() => world.crash(tab));
  await world.erase('cy');
  const [copy] = await world.copies();
  world.browser.beforeRemoval = (id) => (id === copy?.group ? Promise.reject(new Error('failed')) : Promise.resolve());
  await work(world, 'new');
  await assertPlaces(world, 'old', ['copy']);
  world.browser.beforeRemoval = undefined;
  assert.equal(await isTold(world), true);
  await assertPlaces(world, 'old', []);
  await assertPlaces(world, 'new', unsaved);
});

for (const isOnline of [true, false]) {
  const browser = isOnline ? 'that sees both' : 'that misses both';
  scenarios.set(
    `a rollback to before an erasure and its undoing delete nothing in a browser ${browser}`,
    async (world) => {
      await world.visit();
      const before = await earlyBackup(world);
      await world.erase('cy');
      const after = await world.backup();
      await work(world, 'new');
      await world.rollBack(before);
      if (isOnline) await work(world, 'next');
      await world.rollBack(after);
      assert.equal(await isTold(world), false);
      await assertPlaces(world, 'new', everywhere);
      if (isOnline) await assertPlaces(world, 'next', everywhere);
    },
  );
}

scenarios.set('undoing a rollback deletes nothing in a browser that has joined in between', async (world) => {
  const before = await earlyBackup(world);
  await world.erase('cy');
  const after = await world.backup();
  await world.rollBack(before);
  await work(world, 'new');
  await world.rollBack(after);
  assert.equal(await isTold(world), false);
  await assertPlaces(world, 'new', everywhere);
});

for (const rollsBack of [false, true]) {
  scenarios.set(
    `an update of the library ${rollsBack ? 'after' : 'without'} a rollback deletes nothing`,
    async (world) => {
      const before = await earlyBackup(world);
      await world.erase('cy');
      await work(world, 'new');
      if (rollsBack) await world.rollBack(before);
      await work(world, 'next');
      await world.asIfReleased();
      assert.equal(await isTold(world), false);
      await assertPlaces(world, 'new', rollsBack ? everywhere : unsaved);
      await assertPlaces(world, 'next', unsaved);
    },
  );
}

scenarios.set('later work stays if only an earlier release has seen the erasure and the rollback', async (world) => {
  await world.visit();
  const database = world.browser.openDatabase();
  const { erasure = assert.fail('there is no mark') } = (await database.group(world.id)) ?? {};
  const before = await world.backup();
  await world.erase('cy');
  await work(world, 'new');
  await world.rollBack(before);
  await world.visit();
  await world.asIfReleased();
  await database.updateGroup(world.id, { erasure });
  assert.equal(await isTold(world), false);
  await assertPlaces(world, 'new', everywhere);
});

scenarios.set('an erasure deletes what a tab has stored while a rollback stopped it', async (world) => {
  const backup = await earlyBackup(world);
  const tab = await world.open({ outbox: false });
  await world.work(tab, 'old');
  await world.rollBack(backup);
  await world.scheduler.sleep(20_000);
  assert.equal(tab.group.status().stopped?.code, 'RECOVERED');
  await world.in(tab, () => tab.sync?.draft('late').type('draft late'));
  await world.close(tab);
  await assertPlaces(world, 'late', ['draft']);
  await world.visit(() => world.erase('cy'));
  await assertPlaces(world, 'old', []);
  await assertPlaces(world, 'late', []);
});

scenarios.set('a halted tab deletes nothing, and the next page deletes what precedes the erasure', async (world) => {
  await loseWork(world, 'old');
  const tab = await world.open();
  await world.upgrade();
  assert.equal(tab.group.status().member.halted?.code, 'UPGRADE_REQUIRED');
  await world.erase('cy');
  await assertPlaces(world, 'old', everywhere);
  await world.in(tab, () => tab.sync?.draft('new').type('draft new'));
  await world.close(tab);
  assert.equal(await isTold(world), true);
  await assertPlaces(world, 'old', []);
  await assertPlaces(world, 'new', ['draft']);
});

scenarios.set('an erasure deletes a longer copy from the other side of a split', async (world) => {
  await loseWork(world, 'old');
  const [copy = assert.fail('there is no copy')] = await world.copies();
  const generation = [...(copy.generation ?? []), { id: copy.group, index: 1, term: 1 }];
  await world.browser.openDatabase().updateGroup(copy.group, { generation });
  await world.visit(() => world.erase('cy'));
  await assertPlaces(world, 'old', []);
});

scenarios.set('an update of the library keeps a copy from before an erasure, until the next one', async (world) => {
  await loseWork(world, 'old');
  const [copy = assert.fail('there is no copy')] = await world.copies();
  const { groups } = world.browser.stores;
  // Releases up to 0.9.0 have erased no copy.
  groups.delete(copy.group);
  await world.visit(() => world.erase('cy'));
  groups.set(copy.group, copy);
  await world.asIfReleased();
  await world.visit();
  await world.visit();
  await assertPlaces(world, 'old', ['copy']);
  await world.visit(() => world.erase('eve'));
  await assertPlaces(world, 'old', []);
});

scenarios.set('a draft stays if a stopped tab types it after an erasure that it has missed', async (world) => {
  const backup = await earlyBackup(world);
  const stopped = await world.open();
  await world.rollBack(backup);
  await world.visit(() => world.erase('cy'));
  assert.equal(stopped.group.status().stopped?.code, 'RECOVERED');
  await world.in(stopped, () => stopped.sync?.draft('new').type('draft new'));
  await assertPlaces(world, 'new', ['draft']);
  await world.visit();
  await assertPlaces(world, 'new', ['draft']);
});

parentPort?.postMessage([...scenarios.keys()]);
parentPort?.on('message', (title: string) => {
  void play(scenarios.get(title) ?? assert.fail(title)).then((failure) => parentPort?.postMessage(failure));
});
