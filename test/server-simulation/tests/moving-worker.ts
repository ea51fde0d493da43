/** The worker thread of `moving.long.test.ts`. It follows docs/server/moving.md with real hosts in virtual time. */
import { parentPort } from 'node:worker_threads';
import { enterRoom } from '../../../src/features/rooms/enter-room.ts';
import { openByAccount } from '../../../src/features/server-client/account-room.ts';
import type { Group } from '../../../src/group/group.ts';
import { joinByInvite, type ServerOption, type UseHost } from '../../../src/host/public-api.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { removeServer } from '../../features/server-client/moving-guide.ts';
import { Browser, type ReachableServer } from '../browser.ts';
import { PlainSignaling } from '../plain-signaling.ts';
import { dayMs, noSizeLimit } from '../plan.ts';
import { Report } from '../report.ts';
import { SimServer } from '../server.ts';
import { useGlobals } from '../world/globals.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Tab } from './simulated-tab.ts';

export interface Move {
  readonly from: 'signaling' | 'server';
  /** A `rollback` puts a signaling server at the server's address, and passes no `movedSignaling`. */
  readonly to: 'signaling' | 'server' | 'namespace' | 'rollback';
  /** What the developer does after moving too early. By default, the server is removed first. */
  readonly remedy?: 'return' | 'recover';
  readonly by: 'link' | 'name';
  readonly hasAccessControl: boolean;
  /** How many other pages are open, and also try to remove the server. */
  readonly company?: number;
}

export interface MoveResult {
  /** What a newcomer finds by the first link or the room's name. With a server, nobody else is online. */
  readonly state: readonly string[];
  readonly isHosted: boolean | undefined;
  readonly warnings: readonly string[];
}

type Options = ServerOption & { readonly signaling?: string };

interface Page {
  readonly tab: Tab;
  readonly group: Group<string[], string, null>;
}

const list = {
  name: 'list',
  initial: [] as string[],
  apply: (items: string[], item: string) => ({ state: [...items, item], result: null }),
};
const plan = { closeAfterMs: 1000, forgetAfterMs: null, backupEveryMs: dayMs, backupsKept: 1, keepsVote: true };
const visitMs = 20_000;

const at = (address: string): Options => (address.includes('#') ? { server: address } : { signaling: address });
const moving = (from: string, to: string): Options => ({ ...at(to), movedSignaling: { from, to } });
const write = ({ tab, group }: Page, item: string): Promise<null> => tab.run(() => group.propose(item));

async function play(scheduler: Scheduler, move: Move): Promise<MoveResult> {
  const warnings: string[] = [];
  Object.assign(console, { warn: (text: unknown) => warnings.push(String(text)) });
  const network = new Network(scheduler, new Dice(1, 1));
  const webRtc = new SimWebRtc(network);
  const plain = new PlainSignaling(network);
  const servers = new Map<string, ReachableServer>();
  const serve = async (host: string): Promise<string> => {
    const server = new SimServer(network, { ...plan, maxGroupBytes: noSizeLimit }, new Report(() => scheduler.now));
    await server.untilServing();
    servers.set(host, server);
    return server.address.replace(/\/\/[^/#]+/, `//${host}`);
  };
  let isRolledBack = false;
  const serverAt = (url: URL): ReachableServer => (isRolledBack ? plain : (servers.get(url.host) ?? plain));
  const internet: ReachableServer = {
    dial: (tab, handshake) => serverAt(handshake.url).dial(tab, handshake),
    fetch: (tab, request, signal) => serverAt(request.url).fetch(tab, request, signal),
  };
  const newBrowser = async (): Promise<Browser> => new Browser('', await makeIdentity(), internet, webRtc, true);
  const machine = move.hasAccessControl ? defineMachine({ ...list, may: () => true }) : defineMachine(list);
  let invite: string | undefined;
  const visit = async (browser: Browser, options: Options): Promise<Page> => {
    const tab = new Tab(browser);
    const group = await tab.run((host) => {
      const useHost: UseHost = (action) => action(host);
      if (move.by === 'link' && invite !== undefined) return joinByInvite({ machine, invite, ...options }, useHost);
      const room = { machine, name: 'Our List', ...(invite === undefined && { create: true }) };
      return enterRoom({ ...room, ...options }, useHost, () => Promise.resolve(openByAccount));
    });
    await scheduler.sleep(visitMs);
    invite ??= group.invite;
    return { tab, group };
  };
  const leave = async ({ tab }: Page): Promise<void> => {
    await tab.close();
    await scheduler.sleep(visitMs);
  };

  const from = move.from === 'server' ? await serve('old.example.org') : plain.address;
  const to = {
    signaling: plain.address,
    server: await serve('new.example.org'),
    namespace: from.replace('#', '/g/board#'),
    rollback: from.replace(/#.*/, ''),
  }[move.to];
  const ann = await newBrowser();
  const bob = await newBrowser();
  const first = await visit(ann, at(from));
  await leave(await visit(bob, at(from)));
  await write(first, 'before');
  await leave(first);

  if (move.remedy !== undefined) {
    isRolledBack = move.to === 'rollback';
    const stuck = await visit(ann, isRolledBack ? at(to) : moving(from, to));
    await scheduler.sleep(visitMs);
    if (move.remedy === 'recover') await stuck.tab.run(() => stuck.group.recover({ acceptDataLoss: true }));
    await leave(stuck);
    isRolledBack = false;
  }
  if (move.from === 'server' && move.remedy !== 'recover') {
    const page = await visit(ann, move.remedy === 'return' ? moving(to, from) : at(from));
    const pages = [page];
    for (let i = 0; i < (move.company ?? 0); i++) pages.unshift(await visit(await newBrowser(), at(from)));
    for (const { tab, group } of pages) await tab.run(() => Promise.resolve(group).then(removeServer));
    await scheduler.sleep(visitMs);
    for (const open of pages) await leave(open);
    // A later visit must not bring the server back.
    await leave(await visit(ann, at(from)));
  }

  isRolledBack = move.to === 'rollback';
  const options = moving(from, to);
  const moved = await visit(ann, options);
  await write(moved, 'moved');
  if (options.server !== undefined) await leave(moved);
  // The first visit after a recovery stops with RECOVERED.
  if (move.remedy === 'recover') await leave(await visit(bob, options));
  const late = await visit(bob, options);
  await write(late, 'late');
  await leave(late);
  const { group } = await visit(await newBrowser(), options);
  return { state: group.state, isHosted: group.status().server?.isHosted, warnings };
}

async function run(move: Move): Promise<MoveResult | string> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(1, 0));
  const outcomes: (MoveResult | string)[] = [];
  void play(scheduler, move)
    .catch((error: unknown) => `${String(error)} at ${scheduler.now} ms`)
    .then((outcome) => outcomes.push(outcome));
  await scheduler.run(() => outcomes.length > 0 || scheduler.now > 900_000);
  return outcomes[0] ?? 'a visit did not end';
}

parentPort?.on('message', (move: Move) => void run(move).then((result) => parentPort?.postMessage(result)));
