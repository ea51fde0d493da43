/** `flotilla backup` and `flotilla restore` around the loss of a hosting Worker's storage, under workerd. */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { Browser, ended, HostedSite, patiently } from './hosted-site.ts';
import { list, signedList } from './machines.ts';
import { asOperator, listedBy } from './operator.ts';

vi.setConfig({ testTimeout: 240_000 });

const succeeded = { status: 0 };

describe.each([
  ['without access control', list],
  ['with access control', signedList],
])('%s', (_, machine) => {
  const newBoard = async (site: HostedSite, item: string): Promise<{ owner: Browser; link: string }> => {
    const owner = await new Browser(machine).create(await site.address());
    await owner.write(item);
    return { owner, link: owner.group.invite };
  };
  const writeAsNewcomer = async (link: string, item: string): Promise<Browser> => {
    const newcomer = await new Browser(machine).open(link);
    await newcomer.write(item);
    return newcomer;
  };

  test('keeps the newer commands of a waiting page, and reports those of a browser that returns late', async () => {
    const site = await HostedSite.start();
    const address = await site.address();
    const waiting = await newBoard(site, 'saved');
    const away = await newBoard(site, 'saved');
    expect(await site.backUp()).toMatchObject(succeeded);
    const younger = await newBoard(site, 'in no backup');
    await waiting.owner.write('newer');
    await away.owner.write('newer');
    away.owner.leave();
    await site.worker.restartWithoutStorage();
    await expect.poll(() => waiting.owner.group.status().server?.isHosted, patiently).toBe(false);

    expect(await site.restore()).toMatchObject(ended(0, 'restored: 2,'));
    expect(await site.address()).toBe(address);
    const [newcomer] = await Promise.all([writeAsNewcomer(away.link, 'after'), waiting.owner.write('after')]);
    expect(waiting.owner.items).toEqual(['saved', 'newer', 'after']);
    expect(newcomer.items).toEqual(['saved', 'after']);
    await younger.owner.write('after');
    expect(younger.owner.items).toEqual(['in no backup', 'after']);
    await (await away.owner.open()).write('back');
    await expect.poll(() => away.owner.reported, patiently).toEqual(['newer']);
    expect(away.owner.items).toEqual(['saved', 'after', 'back']);

    expect(await site.restore()).toMatchObject(ended(0, 'already present: 2,'));
    await newcomer.write('not rolled back');
    expect(newcomer.items).toEqual(['saved', 'after', 'back', 'not rolled back']);
  });

  test('strands no group after a visit, new boards and a recovery before the restore', async () => {
    const site = await HostedSite.start();
    const [visited, recovered] = await Promise.all([newBoard(site, 'old'), newBoard(site, 'old')]);
    for (const { owner, link } of [visited, recovered]) {
      owner.leave();
      (await writeAsNewcomer(link, 'only in the backup')).leave();
    }
    expect(await site.backUp()).toMatchObject(succeeded);
    await site.worker.restartWithoutStorage();

    const interim = await site.address();
    for (const { owner, link } of [visited, recovered]) await owner.open(link, interim);
    await expect.poll(async () => (await listedBy(site.worker)).length, patiently).toBe(2);
    await recovered.owner.group.recover({ acceptDataLoss: true });
    await recovered.owner.write('recovered');
    const [open, closed] = await Promise.all([newBoard(site, 'new'), newBoard(site, 'new')]);
    closed.owner.leave();

    const { status, output } = await site.restore();
    expect(output).toMatch(
      new RegExp(`${recovered.owner.group.id}: .* without these commands of .*\\.flotilla: \\S+#1`),
    );
    expect(status).toBe(1);
    // The owner of the closed board returns after the server has recovered it, and has never seen the restored key.
    (await writeAsNewcomer(closed.link, 'first')).leave();
    const owners = [visited.owner, recovered.owner, open.owner, await closed.owner.open()];
    await Promise.all(owners.map((owner) => owner.write('after')));
    expect(owners.map(({ items }) => items)).toEqual([
      ['old', 'only in the backup', 'after'],
      ['old', 'recovered', 'after'],
      ['new', 'after'],
      ['new', 'first', 'after'],
    ]);
    for (const owner of owners) owner.leave();
    const newcomers = await Promise.all(
      [visited, recovered, open, closed].map(({ link }) => writeAsNewcomer(link, 'by link')),
    );
    expect(newcomers.map(({ items }) => items.length)).toEqual([4, 4, 3, 4]);
    // A page whose code has the key from before the restore can still register a group.
    await (await new Browser(machine).create(interim)).write('with the former key');
  });

  test('joins a recovery that it had not hosted yet, and survives one that comes after its own', async () => {
    const site = await HostedSite.start();
    const [joined, split] = await Promise.all([newBoard(site, 'old'), newBoard(site, 'old')]);
    for (const { owner, link } of [joined, split]) {
      owner.leave();
      (await writeAsNewcomer(link, 'only in the backup')).leave();
    }
    expect(await site.backUp()).toMatchObject(succeeded);
    await site.worker.restartWithoutStorage();
    // These browsers keep the lost key in their address, so the Worker does not learn of their groups.
    for (const { owner } of [joined, split]) {
      await (await owner.open()).group.recover({ acceptDataLoss: true });
      await (await owner.open()).group.propose('recovered');
      owner.leave();
    }
    expect(await site.restore()).toMatchObject(succeeded);

    await (await joined.owner.open()).write('after');
    expect(joined.owner.items).toEqual(['old', 'recovered', 'after']);
    await expect.poll(() => site.worker.log, patiently).toContain(`lost commands of group ${joined.owner.group.id}`);

    await writeAsNewcomer(split.link, 'after');
    await split.owner.open();
    await expect.poll(() => split.owner.group.split, patiently).toEqual({ isSurvivor: false });
    await split.owner.group.yieldToSurvivor();
    await split.owner.write('yielded');
    expect(split.owner.items).toEqual(['old', 'only in the backup', 'after', 'yielded']);
    await expect.poll(() => split.owner.reported, patiently).toEqual(['recovered']);

    // The next backup keeps the file whose command the group lacks.
    expect(await site.backUp()).toMatchObject(succeeded);
    expect(readdirSync(site.folder).filter((name) => name.startsWith(`${joined.owner.group.id}.2`))).toHaveLength(2);
  });

  test('restores a board from before the first restore after a second loss, although nobody has visited it', async () => {
    const site = await HostedSite.start();
    expect(await site.backUp()).toMatchObject(succeeded);
    await site.worker.restartWithoutStorage();
    const { owner } = await newBoard(site, 'new');
    owner.leave();
    expect(await site.restore()).toMatchObject(succeeded);
    expect(await site.backUp()).toMatchObject(succeeded);
    await site.worker.restartWithoutStorage();
    expect(await site.restore()).toMatchObject(succeeded);
    await (await owner.open()).write('after');
    expect(owner.items).toEqual(['new', 'after']);
  });
});

test('does not roll back a hosted recovery whose browser had missed one in the backup', async () => {
  const site = await HostedSite.start();
  const outdated = await new Browser(list).create(await site.address());
  const { invite } = outdated.group;
  await outdated.write('old');
  outdated.leave();
  await site.backUp();
  await site.worker.restartWithoutStorage();
  await site.restore();
  const other = await new Browser(list).open(invite);
  for (let i = 0; i < 20; i++) await other.write('only in the backup');
  other.leave();
  await site.backUp();
  await site.worker.restartWithoutStorage();
  await (await outdated.open(invite, await site.address())).group.recover({ acceptDataLoss: true });
  await outdated.write('recovered');
  outdated.leave();

  expect(await site.restore()).toEqual(ended(1, '#1-20'));
  const newcomer = await new Browser(list).open(invite);
  await newcomer.write('after');
  expect(newcomer.items).toEqual(['old', 'recovered', 'after']);
});

test('without the keys, a group with access control continues after its owner has recovered it', async () => {
  const site = await HostedSite.start();
  const owner = await new Browser(signedList).create(await site.address());
  await owner.write('old');
  owner.leave();
  await site.backUp();
  for (const name of ['host-key.json', 'server-key.json']) rmSync(join(site.folder, name));
  await site.worker.restartWithoutStorage();
  expect(await site.restore()).toEqual(ended(0, 'an owner must recover'));
  await (await owner.open(undefined, await site.address())).group.recover({ acceptDataLoss: true });
  await owner.write('after');
  expect(owner.items).toEqual(['old', 'after']);
});

test('keeps the removals that the backup or a connected browser knows', async () => {
  const site = await HostedSite.start();
  const owner = await new Browser(signedList).create(await site.address());
  const editors = [];
  for (const item of ['early', 'late']) {
    const editor = await new Browser(signedList).open(await owner.group.invites.create({ role: 'editor' }));
    await editor.write(item);
    editors.push({ editor, user: editor.group.me?.id ?? '' });
    editor.leave();
  }
  for (const [i, { user }] of editors.entries()) {
    await owner.group.users.remove(user);
    if (i === 0) expect(await site.backUp()).toMatchObject(succeeded);
  }
  await site.worker.restartWithoutStorage();
  await expect.poll(() => owner.group.status().server?.isHosted, patiently).toBe(false);
  expect(await site.restore()).toMatchObject(succeeded);
  for (const { editor } of editors) await editor.open();
  await owner.write('after');
  expect(owner.group.users.list.map(({ role }) => role)).toEqual(['owner', 'server']);
  for (const { editor } of editors) {
    await expect.poll(() => editor.group.status().stopped, patiently).not.toBeNull();
    expect(editor.items).not.toContain('after');
  }
});

test('keeps deletions from before the backup, although a browser has registered the group again, and later ones', async () => {
  const site = await HostedSite.start();
  const early = await new Browser(list).create(await site.address());
  const late = await new Browser(list).create(await site.address());
  await Promise.all([early.write('one'), late.write('one')]);
  expect(await site.backUp()).toMatchObject(succeeded);
  await asOperator(site.worker, 'DELETE', `/${early.group.id}`);
  expect(await site.backUp()).toMatchObject(succeeded);
  await asOperator(site.worker, 'DELETE', `/${late.group.id}`);
  expect((await site.restore()).output).toContain('restored: 0, already present: 0, skipped as deleted: 2');
  expect(await site.backUp()).toMatchObject(succeeded);

  await site.worker.restartWithoutStorage();
  await early.open(undefined, await site.address());
  await expect.poll(() => listedBy(site.worker), patiently).toHaveLength(1);
  expect((await site.restore()).output).toContain(`${early.group.id}: deleted again`);
  for (const browser of [early, late]) {
    await browser.open();
    await expect.poll(() => browser.group.status().server?.problem, patiently).toContain('deleted');
  }
  expect(await listedBy(site.worker)).toEqual([]);
});
