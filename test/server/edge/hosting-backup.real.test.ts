/** What `flotilla backup` and `flotilla restore` refuse, and how they continue after an interruption, under workerd. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { restoreSite } from '../../../src/cli/backup/restore-site.ts';
import { WorkerClient } from '../../../src/cli/backup/worker-client.ts';
import type { GroupId } from '../../../src/ids.ts';
import { decodeManifest } from '../../../src/server/hosting/backup/backup-folder.ts';
import { packGroup } from '../../../src/server/hosting/backup/site-transfer.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { Browser, contentOf, ended, flotilla, HostedSite, patiently } from './hosted-site.ts';
import { workerEntry } from './hosting.ts';
import { list } from './machines.ts';
import { listedBy, operatorToken } from './operator.ts';

vi.setConfig({ testTimeout: 180_000 });

const refused = (text: string): object => ended(2, text);

async function board(site: HostedSite, item = 'milk'): Promise<Browser> {
  const browser = await new Browser(list).create(await site.address());
  await browser.write(item);
  return browser;
}

/** Creates a board, closes it, and returns its id. */
async function closedBoard(site: HostedSite, item?: string): Promise<GroupId> {
  const browser = await board(site, item);
  const { id } = browser.group;
  browser.leave();
  return id;
}

const storeOf = (folder: string, id: GroupId): string =>
  join(folder, readdirSync(folder).find((name) => name.startsWith(id) && name.endsWith('.flotilla')) ?? 'none');

function copyOf(folder: string): string {
  const copy = join(temporaryFolder(), 'copy');
  cpSync(folder, copy, { recursive: true });
  return copy;
}

/** Starts a proxy that forwards a number of requests to a site, and then answers as a Worker without quota. */
async function failingAfter(requests: number, { worker }: HostedSite): Promise<string> {
  let left = requests;
  const proxy = createServer((request, response) => {
    const forward = async (): Promise<void> => {
      const { method = 'GET', url = '' } = request;
      const body = method === 'GET' ? null : new Uint8Array(await buffer(request));
      const answer = await fetch(worker.at(url), {
        method,
        body,
        headers: { authorization: `Bearer ${operatorToken}` },
      });
      response.writeHead(answer.status).end(new Uint8Array(await answer.arrayBuffer()));
    };
    if (left-- > 0) void forward();
    else response.writeHead(503).end('{"message":"the quota is used up"}');
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void proxy.close());
  await once(proxy, 'listening');
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

test('a damaged, foreign or oversized file is refused and changes nothing', async () => {
  const [site, other] = await Promise.all([HostedSite.start(), HostedSite.start()]);
  const large = await closedBoard(site, randomBytes(100_000).toString('base64'));
  const small = await closedBoard(site);
  const foreign = await closedBoard(other);
  await Promise.all([site.backUp(), other.backUp()]);
  await site.worker.restartWithoutStorage();
  const address = await site.address();

  const rewrite = (path: string, change: (bytes: Buffer) => Uint8Array): void =>
    writeFileSync(path, change(readFileSync(path)));
  const flip = (bytes: Buffer): Uint8Array => bytes.map((byte, i) => (i === bytes.length >> 1 ? byte ^ 1 : byte));
  const damages: [string, (folder: string) => void][] = [
    ['checksum', (folder) => rewrite(storeOf(folder, large), flip)],
    ['truncated', (folder) => rewrite(storeOf(folder, large), (bytes) => bytes.subarray(0, -30))],
    ['it is missing', (folder) => rmSync(storeOf(folder, large))],
    ['not a Flotilla backup', (folder) => writeFileSync(storeOf(folder, large), '<!doctype html>')],
    ['manifest: it is damaged', (folder) => rewrite(join(folder, `${large}.manifest`), flip)],
    ['host-key.json is empty or damaged', (folder) => writeFileSync(join(folder, 'host-key.json'), '{}')],
    ['site.json is damaged', (folder) => writeFileSync(join(folder, 'site.json'), 'null')],
    ['another group', (folder) => cpSync(storeOf(folder, small), storeOf(folder, large))],
    [
      'another site',
      (folder) =>
        cpSync(other.folder, folder, {
          recursive: true,
          filter: (path) => path === other.folder || path.includes(foreign),
        }),
    ],
    ['maxGroupBytes', (folder) => writeFileSync(storeOf(folder, large), new Uint8Array(21e6))],
  ];
  for (const [reason, damage] of damages) {
    const folder = copyOf(site.folder);
    damage(folder);
    expect(await site.restore(folder)).toEqual(refused(reason));
  }
  expect(await site.restore(other.folder)).toEqual(refused('--moved'));
  expect(await site.restore(temporaryFolder())).toEqual(refused('has no backup'));
  await site.worker.deploy(workerEntry('{ maxGroupBytes: 50_000 }'));
  expect(await site.restore()).toEqual(refused('maxGroupBytes'));
  expect(await listedBy(site.worker)).toEqual([]);
  expect(await site.address()).toBe(address);

  expect(await site.restore(site.folder, '--partial')).toMatchObject({ status: 1 });
  expect(await listedBy(site.worker)).toMatchObject([{ id: small }]);
  expect(await other.restore(site.folder, '--moved')).toMatchObject({ status: 0 });
  expect(await listedBy(other.worker)).toHaveLength(3);
});

test('the routes need the token, and verify what they receive', async () => {
  const site = await HostedSite.start('{ maxGroupBytes: 50_000 }');
  const [one, another] = [await closedBoard(site), await closedBoard(site)];
  await site.backUp();
  const manifest = decodeManifest(readFileSync(join(site.folder, `${one}.manifest`)));
  const store = readFileSync(storeOf(site.folder, one));
  const packed = (bytes: Uint8Array): Blob => packGroup({ manifest, store: new Blob([new Uint8Array(bytes)]) });
  const put = async (path: string, body: BodyInit, token: string = operatorToken): Promise<number> => {
    const headers = { authorization: `Bearer ${token}` };
    return (await fetch(site.worker.at(`/signaling/backup${path}`), { method: 'PUT', headers, body })).status;
  };
  for (const path of ['', `/${one}`]) {
    expect((await fetch(site.worker.at(`/signaling/backup${path}`))).status).toBe(401);
    // The Worker reads nothing from a stranger, so a body could end in a broken connection.
    expect(await put(path, '', 'wrong')).toBe(401);
    expect(await put(path, 'junk')).toBe(422);
    expect(await put(path, new Uint8Array(5e6))).toBe(413);
  }
  expect(await put(`/${another}`, packed(store))).toBe(422);
  expect(await put(`/${one}`, packed(store.subarray(0, -1)))).toBe(422);
  expect(await put(`/${one}`, packed(gzipSync(store)))).toBe(422);
  expect(await put(`/${one}`, packed(store))).toBe(200);
  await site.worker.restartWithoutStorage();
  expect(await put(`/${one}`, packed(store))).toBe(422);
  expect(await listedBy(site.worker)).toEqual([]);

  const backUp = (address: string, token?: string): Promise<object> =>
    flotilla(['backup', address, site.folder], token);
  expect(await backUp(site.worker.at('/'), '')).toEqual(refused('set the environment variable'));
  expect(await backUp(site.worker.at('/'), 'wrong')).toEqual(refused('is not the secret'));
  expect(await backUp('backup')).toEqual(refused('with https://'));
});

test('a backup is private, downloads only what has changed, and is never replaced by an empty Worker', async () => {
  const site = await HostedSite.start();
  const id = await closedBoard(site);
  const project = dirname(site.folder);
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: project, encoding: 'utf8', stdio: 'pipe' });
  git('init');
  const backUpTo = (folder: string): Promise<object> =>
    flotilla(['backup', site.worker.at('/'), folder], undefined, project);
  expect(await backUpTo('.')).toEqual(refused('neither empty nor a backup'));
  expect(await backUpTo('public/backup')).toEqual(refused('would publish'));
  expect(existsSync(join(project, 'public'))).toBe(false);

  await expect.poll(() => listedBy(site.worker), patiently).toMatchObject([{ status: 'idle' }]);
  expect((await site.backUp()).output).toContain(`[1/1] ${id}: saved`);
  expect(git('status', '--porcelain')).toBe('');
  for (const name of ['', ...readdirSync(site.folder)]) expect(statSync(join(site.folder, name)).mode & 0o077).toBe(0);
  expect((await site.backUp()).output).toContain(`${id}: unchanged`);
  writeFileSync(storeOf(site.folder, id), 'damaged');
  expect((await site.backUp()).output).toContain(`${id}: saved`);

  const content = contentOf(site.folder);
  await site.worker.restartWithoutStorage();
  expect(await site.backUp()).toEqual(refused('run `flotilla restore`'));
  expect(contentOf(site.folder)).toEqual(content);
  expect(await site.restore()).toMatchObject({ status: 0 });
  expect((await site.backUp(join(temporaryFolder(), 'new'))).output).toContain(`${id}: saved`);
});

test('an interrupted backup stays usable, and an interrupted restore loses nothing to an outdated browser', async () => {
  const site = await HostedSite.start();
  const owners = [await board(site), await board(site)];
  const links = owners.map(({ group }) => group.invite);
  for (const [i, owner] of owners.entries()) {
    owner.leave();
    const other = await new Browser(list).open(links[i]);
    await other.write('eggs');
    other.leave();
  }
  await site.backUp();
  for (const link of links) (await new Browser(list).open(link).then((it) => it.untilHosted().then(() => it))).leave();
  expect(await flotilla(['backup', await failingAfter(2, site), site.folder])).toEqual(refused('The folder is intact'));
  expect(readdirSync(site.folder).filter((name) => name.endsWith('.flotilla'))).toHaveLength(2);

  await site.worker.restartWithoutStorage();
  const interrupted = await flotilla(['restore', await failingAfter(3, site), site.folder, '--moved']);
  expect(interrupted).toEqual(refused('the quota is used up. The restore is unfinished'));
  expect(await site.backUp()).toMatchObject(ended(1, 'restore is unfinished'));
  await site.worker.kill();
  await site.worker.run();
  for (const owner of owners) await owner.open();
  const restored = owners.filter(({ group }) => interrupted.output.includes(`${group.id}: restored`));
  // By the time that this group has been recovered, the other would have been too.
  await restored[0]?.untilHosted();
  expect(restored).toHaveLength(1);

  expect((await site.restore()).output).toContain('restored: 1, already present: 1,');
  for (const owner of owners) {
    await owner.write('tea');
    expect(owner.items).toEqual(['milk', 'eggs', 'tea']);
  }
});

test('a backup keeps the groups that the Worker lacks, but an empty one then counts as expired', async () => {
  const site = await HostedSite.start();
  const onlyKeys = join(temporaryFolder(), 'keys');
  await site.backUp(onlyKeys);
  const id = await closedBoard(site);
  (await new Browser(list).create(await site.address())).leave();
  expect(await site.backUp()).toEqual(ended(0, 'saved: 2,'));
  await site.worker.restartWithoutStorage();
  await site.restore(onlyKeys);
  expect(await site.backUp()).toEqual(ended(0, 'saved: 0,'));
  await site.restore();
  expect(await listedBy(site.worker)).toMatchObject([{ id }]);
});

test('a restore does not use up the daily share of a page that is open', async () => {
  const site = await HostedSite.start();
  for (let i = 0; i < 8; i++) await closedBoard(site, randomBytes(600_000).toString('base64'));
  await site.backUp();
  await site.worker.deploy(workerEntry('{ limits: { maxDailyRequestsPerAddress: 40 } }'));
  await site.worker.restartWithoutStorage();
  await site.address();
  const headers = { 'cf-connecting-ip': '192.0.2.1' };
  const visit = async (): Promise<number> => (await fetch(site.worker.at('/signaling'), { headers })).status;
  const client = new WorkerClient(site.worker.at('/'), operatorToken);
  const statuses: Promise<number>[] = [];
  // Each line of progress precedes a request.
  await restoreSite(client, site.folder, {}, () => void statuses.push(visit()));
  expect(new Set([...(await Promise.all(statuses)), await visit()])).toEqual(new Set([200]));
});

test('keeps private generations, and names a group that has removed the Worker', async () => {
  const site = await HostedSite.start();
  const { group } = await board(site);
  const backUp = (days: string): Promise<object> =>
    flotilla(['backup', site.worker.at('/'), site.folder, '--keep-days', days]);
  expect(await backUp('0')).toEqual(refused('at least 1'));
  expect(await backUp('30')).toMatchObject({ status: 0 });
  await group.members.remove(group.status().member.leader ?? expect.unreachable(), { ban: true });
  expect(await backUp('30')).toEqual(ended(1, `${group.id}: outdated`));
  const generations = join(site.folder, 'generations', group.id);
  expect(readdirSync(generations)).toHaveLength(2);
  for (const name of ['', ...readdirSync(generations)]) expect(statSync(join(generations, name)).mode & 0o077).toBe(0);
});
