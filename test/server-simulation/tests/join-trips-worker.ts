/**
 * The worker thread of `join-trips.long.test.ts`. It plays a visit with real hosts and a real server in virtual time,
 * on a network where any two computers are the same round trip apart, and reports the duration in round trips.
 */
import { parentPort } from 'node:worker_threads';
import type { Group } from '../../../src/group/group.ts';
import { joinByInvite } from '../../../src/host/public-api.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { Browser } from '../browser.ts';
import { dayMs, noSizeLimit } from '../plan.ts';
import { Report } from '../report.ts';
import type { SimHandshake } from '../router.ts';
import { SimServer } from '../server.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { useGlobals } from '../world/globals.ts';
import { Network } from '../world/pipes.ts';
import { Scheduler, type SimProcess } from '../../../toolkit/world/scheduler.ts';
import { SimSocket } from '../world/web-socket.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Tab } from './simulated-tab.ts';

export interface Visit {
  /** Determines the hosts' ids, and thereby which of them sends the WebRTC offer. */
  readonly seed: number;
  readonly through: 'server' | 'webrtc';
  /** Whether the first browser closes before the visit, so that the server has to load the group. */
  readonly isUnloaded?: boolean;
  /** Whether the first browser's commands are in a snapshot. */
  readonly isCompacted?: boolean;
  readonly hasAccessControl?: boolean;
  /** Whether the first browser is a little farther away, so that the visitor's admission takes longer to commit. */
  readonly isVoterFar?: boolean;
}

export interface VisitResult {
  /** The round trips from the call until `joinGroup` resolves. */
  readonly join: number;
  /** The state when `joinGroup` resolves, and the number of commands that were committed before the call. */
  readonly state: number;
  readonly committed: number;
  /** The round trips from reloading the visitor's page until its first command has committed. */
  readonly reload: number;
  /** The number of WebSockets that the visitor opened before the reload. */
  readonly sockets: number;
}

const roundTripMs = 400;
const committed = 30;

type Counter = Group<number, null, number>;

class NoJitter extends Dice {
  override fraction(): number {
    return 0;
  }
}

/** Adds the round trips of TCP and TLS to that of the WebSocket upgrade. */
class DistantServer extends SimServer {
  sockets = 0;
  readonly #network: Network;

  constructor(network: Network) {
    const plan = { closeAfterMs: 1000, forgetAfterMs: null, backupEveryMs: dayMs, backupsKept: 1, keepsVote: true };
    super(network, { ...plan, maxGroupBytes: noSizeLimit }, new Report(() => network.scheduler.now));
    this.#network = network;
    this.computer.latencyMs = roundTripMs / 4;
  }

  override dial(tab: SimProcess, handshake: SimHandshake): SimSocket {
    const socket = new SimSocket(tab);
    this.sockets++;
    tab.after(2 * roundTripMs, () => {
      const { run } = this;
      if (run !== null) socket.dial(this.#network, run.process, (upgrade) => run.accept(handshake, upgrade));
    });
    return socket;
  }
}

async function play(scheduler: Scheduler, visit: Visit): Promise<VisitResult> {
  const network = new Network(scheduler, new NoJitter(0, 0));
  const server = new DistantServer(network);
  const webRtc = new SimWebRtc(network);
  const newBrowser = async (): Promise<Browser> => {
    const browser = new Browser('', await makeIdentity(), server, webRtc, visit.through === 'webrtc');
    browser.computer.latencyMs = roundTripMs / 4;
    return browser;
  };
  const until = async (holds: () => boolean): Promise<void> => {
    if (!(await scheduler.until(holds, 60_000))) throw new Error(`timed out until ${String(holds)}`);
  };
  const counter = {
    name: 'counter',
    initial: 0,
    apply: (count: number, _command: null) => ({ state: count + 1, result: count + 1 }),
  };
  const machine =
    visit.hasAccessControl === true ? defineMachine({ ...counter, may: () => true }) : defineMachine(counter);
  const options = { machine, settings: { snapshots: { entries: visit.isCompacted === true ? 8 : 1000, bytes: 4e6 } } };
  await server.untilServing();
  // Without a host of its own, the server acts as a standalone signaling server.
  if (visit.through === 'webrtc') Object.assign(server.serving?.core?.topics ?? {}, { member: undefined });
  const signaling = visit.through === 'server' ? signalingOf(server.address) : server.address.replace(/#.*/, '');

  const home = await newBrowser();
  if (visit.isVoterFar === true) home.computer.latencyMs += roundTripMs / 10;
  const creator = new Tab(home);
  const first: Counter = await creator.run((host) => host.create(machine, signaling, options));
  if (visit.through === 'server') await until(() => first.status().member.role === 'follower');
  for (let i = 0; i < committed; i++) await creator.run(() => first.propose(null));
  const { invite } = first;
  if (visit.isUnloaded === true) {
    await creator.close();
    await until(() => server.serving?.core?.groups.length === 0);
  } else await scheduler.sleep(10_000);

  const visitor = await newBrowser();
  const open = (tab: Tab): Promise<Counter> =>
    tab.run((host) => joinByInvite({ ...options, invite }, (action) => action(host)));
  const tripsSince = (start: number): number => (scheduler.now - start) / roundTripMs;
  server.sockets = 0;
  const tab = new Tab(visitor);
  const openedAt = scheduler.now;
  const { state } = await open(tab);
  const join = tripsSince(openedAt);
  await scheduler.sleep(10_000);
  const { sockets } = server;
  await tab.close();
  await scheduler.sleep(1);

  const reloaded = new Tab(visitor);
  const reloadedAt = scheduler.now;
  const group = await open(reloaded);
  await reloaded.run(() => group.propose(null, { timeoutMs: 60_000 }));
  return { join, state, committed, reload: tripsSince(reloadedAt), sockets };
}

async function measure(visit: Visit): Promise<VisitResult | string> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(visit.seed, 0));
  const outcomes: (VisitResult | string)[] = [];
  void play(scheduler, visit)
    .catch(String)
    .then((outcome) => outcomes.push(outcome));
  await scheduler.run(() => outcomes.length > 0 || scheduler.now > 600_000);
  return outcomes[0] ?? 'the visit did not end';
}

parentPort?.on('message', (visit: Visit) => void measure(visit).then((result) => parentPort?.postMessage(result)));
