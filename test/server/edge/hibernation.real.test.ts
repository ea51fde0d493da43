/** Hibernation of `flotilla/edge` in workerd. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { fromPage, fromServer } from '../../../src/features/server-client/hibernation-messages.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { openRoom } from '../../../src/node/index.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { type List, list } from '../../host/tabs.ts';
import { until } from '../../cli/server-process.ts';
import { countingPage, type CountingPage } from './counting-page.ts';
import { signedList } from './machines.ts';
import { Workerd } from './workerd.ts';

const patiently = { timeout: 40_000 };

async function page(): Promise<CountingPage> {
  const opened = await countingPage();
  onTestFinished(() => opened.host.close());
  return opened;
}

const count = (messages: readonly string[], message: string): number =>
  messages.filter((each) => each === message).length;

/** Resolves when the server has told all groups that it hibernates, and none has asked it to wake up. */
async function hibernated(...pages: readonly CountingPage[]): Promise<void> {
  const isTold = ({ sent, received }: CountingPage): boolean =>
    received.findLast((text) => text !== fromServer.pong) === fromServer.hibernating &&
    sent.findLastIndex((text) => text === fromPage.wake) < sent.lastIndexOf(fromPage.canWake);
  await expect.poll(() => pages.every(isTold), patiently).toBe(true);
}

async function twoPages() {
  const workerd = await Workerd.start({ entry: 'test/server/edge/hibernating-worker.ts' });
  const ann = await page();
  const ben = await page();
  const ofAnn: List = await ann.host.create(list, signalingOf(await workerd.address('/g/board')));
  await until(ofAnn, ({ server }) => server?.isHosted === true);
  const ofBen: List = await ben.host.join(list, ofAnn.invite);
  await ofBen.propose('first');
  return { workerd, ann, ben, ofAnn, ofBen };
}

test('U1 presence without a direct link wakes the object, which hibernates again once it is cleared', async () => {
  const { ann, ben, ofAnn, ofBen } = await twoPages();
  await hibernated(ann, ben);
  ofAnn.presence.set('here');
  await expect.poll(() => ofBen.presence.others, patiently).toMatchObject([{ value: 'here' }]);
  expect(ofBen.presence.others[0]).not.toHaveProperty('user');
  ofAnn.presence.set(null);
  await hibernated(ann, ben);
  expect(ofBen.presence.others).toEqual([]);
});

test('Z3 Z5 an idle object is evicted, answers probes without waking, and wakes for a command', async () => {
  const { workerd, ann, ben, ofAnn, ofBen } = await twoPages();
  await hibernated(ann, ben);
  const requests = vi.spyOn(globalThis, 'fetch');
  onTestFinished(() => requests.mockRestore());
  const sent = ann.sent.length;
  const causes: unknown[] = [];
  ofAnn.on('status', ({ cause }) => cause && causes.push(cause));
  // The runtime evicts an object after 10 s without events or timers, and the first probe takes longer.
  await expect.poll(() => ann.received.at(-1), patiently).toBe(fromServer.pong);

  expect(ann.sent.slice(sent)).toEqual([fromPage.ping]);
  expect(requests).not.toHaveBeenCalled();
  expect(causes).toEqual([]);
  expect(ofAnn.status()).toMatchObject({
    noLeader: null,
    quorum: { reached: true, missing: [] },
    server: { isHosted: true, problem: null, isHibernating: true },
  });
  const silentMs = ofBen.sinceLeaderContact() ?? 0;
  expect(workerd.log).toContain('board: onOpen ends');
  const instances = count(workerd.log.split('\n'), 'new instance');
  const time = ofBen.time();

  expect(await ofBen.propose('second')).toBe(2);
  expect(ofBen.sinceLeaderContact()).toBeLessThan(silentMs);
  await expect.poll(() => ofAnn.state, patiently).toEqual(['first', 'second']);
  await expect.poll(() => workerd.log, patiently).toContain('board: change second');
  expect(count(workerd.log.split('\n'), 'new instance')).toBe(instances + 1);
  expect([ann.sockets.length, ann.sent.includes(fromPage.wake)]).toEqual([1, false]);
  // C6: the group time includes the hibernation.
  expect(ofBen.changedAt).toBeGreaterThan(time - 5000);
});

test('Z4 Z5 every kind of use wakes the object, and the other pages follow', async () => {
  const { workerd, ann, ben, ofAnn, ofBen } = await twoPages();
  const welcomes = (): number => ann.received.filter((text) => text.includes('"welcome"')).length;
  const uses: Readonly<Record<string, () => Promise<unknown>>> = {
    read: () => ofBen.read(),
    membership: () => ofBen.members.promote(ofAnn.memberId).catch(() => undefined),
    backend: async () => expect(await (await fetch(workerd.at('/propose/board'))).json()).toBe(2),
    newcomer: async () => {
      const { host } = await page();
      await (await host.join(list, ofAnn.invite)).barrier();
      host.close();
    },
    async job() {
      let hasRun = false;
      const removals = [ofAnn, ofBen].map((group) => group.runInOneTab(() => void (hasRun = true)));
      await expect.poll(() => hasRun, patiently).toBe(true);
      // A job runs only while there is a leader.
      const asked = count(ann.received, fromServer.idle);
      const consents = count(ann.sent, fromPage.canWake);
      await expect.poll(() => count(ann.received, fromServer.idle), patiently).toBeGreaterThan(asked + 4);
      expect(count(ann.sent, fromPage.canWake)).toBe(consents);
      for (const remove of removals) remove();
    },
    'another group': async () => ben.host.create(list, signalingOf(await workerd.address('/g/board'))),
  };
  for (const [name, use] of Object.entries(uses)) {
    await hibernated(ann, ben);
    const before = welcomes();
    await use();
    await expect.poll(welcomes, { ...patiently, message: name }).toBeGreaterThan(before);
    if (name === 'backend') await expect.poll(() => ofAnn.state, patiently).toEqual(['first', 'backend']);
  }
}, 180_000);

test('Z2 Z4 a lagging feed delays hibernation, and a command that crosses it is applied once', async () => {
  const { workerd, ann, ben, ofAnn, ofBen } = await twoPages();
  await ofAnn.propose('slow');
  const from = workerd.log.length;
  await hibernated(ann, ben);
  await expect.poll(() => workerd.log.slice(from), patiently).toMatch(/change slow[^]*onOpen ends/);
  expect(workerd.log.slice(from)).not.toMatch(/onOpen ends[^]*change slow/);

  await ofBen.read();
  // The command leaves on the link that the server has just ended.
  const crossing = new Promise((resolve) => {
    const onMessage = (data: Buffer): void => {
      if (data.toString() !== fromServer.hibernating) return;
      ben.sockets.at(-1)?.off('message', onMessage);
      resolve(ofBen.propose('crossing'));
    };
    ben.sockets.at(-1)?.prependListener('message', onMessage);
  });
  expect(await crossing).toBe(3);
  await expect.poll(() => ofAnn.state, patiently).toEqual(['first', 'slow', 'crossing']);
});

test('Z3 pages report a server that is killed while it hibernates, and it leads again without them', async () => {
  const { workerd, ann, ben, ofAnn } = await twoPages();
  await hibernated(ann, ben);
  await workerd.kill();
  await until(ofAnn, ({ cause }) => cause?.kind === 'server-unreachable');
  expect(ofAnn.status().server?.isHibernating).toBeUndefined();
  const { invite } = ofAnn;
  ann.host.close();
  ben.host.close();
  await workerd.run();
  const ofCy = await (await page()).host.join(list, invite);
  expect(await ofCy.propose('second')).toBe(2);
});

test('Z4 a command gets through although the socket has died silently during hibernation', async () => {
  const { ann, ben, ofAnn } = await twoPages();
  await hibernated(ann, ben);
  for (const socket of ann.sockets) {
    socket.send = (): void => undefined;
    socket.pause();
  }
  expect(await ofAnn.propose('second')).toBe(2);
});

test('G1 G4 `disconnect` and the expiry reach a page while the object hibernates', async () => {
  const workerd = await Workerd.start({ entry: 'test/server/edge/accounts-worker.ts' });
  const call = async (path: string): Promise<void> => expect(await (await fetch(workerd.at(path))).text()).toBe('done');
  await call('/create');
  let token = 'editor.ann';
  const options = { machine: signedList, name: 'board', server: await workerd.address('/g/board') };
  await using group = await openRoom({
    ...options,
    iceServers: [],
    database: new MemoryDatabase(await makeIdentity()),
    token: () => token,
  });
  const hibernates = () => expect.poll(() => group.status().server?.isHibernating, patiently).toBe(true);
  await hibernates();
  expect(await group.propose('woken')).toBe(1);

  await hibernates();
  const expiry = Date.now() + 6000;
  token = `owner.ann.${expiry}`;
  await call('/disconnect');
  await expect.poll(() => group.me?.role, patiently).toBe('owner');
  await hibernates();
  token = 'reader.ann';
  await expect.poll(() => Date.now(), patiently).toBeGreaterThan(expiry);
  await expect(group.propose('expired')).rejects.toMatchObject({ outcome: 'not-done' });
  expect([group.me?.role, group.state]).toEqual(['reader', ['ann: woken']]);

  token = 'owner.bob';
  await call('/disconnect');
  await expect.poll(() => group.status().stopped?.code, patiently).toBe('NOT_ALLOWED');
});
