/**
 * The worker thread of `connect-trips.long.test.ts`. Two browsers without a server meet in virtual time, on a network
 * where any two computers are the same round trip apart.
 */
import { parentPort } from 'node:worker_threads';
import type { Host, HostDeps } from '../../../src/host/host.ts';
import { joinByInvite } from '../../../src/host/public-api.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { Connector } from '../../../src/transport/transport.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler, type SimProcess } from '../../../toolkit/world/scheduler.ts';
import { Browser } from '../browser.ts';
import { PlainSignaling } from '../plain-signaling.ts';
import { useGlobals } from '../world/globals.ts';
import { Network, type Pipe } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Tab } from './simulated-tab.ts';

export interface Meeting {
  /** Determines the hosts' ids, and the phase of their timers when the phone is unlocked. */
  readonly seed: number;
  /** Whether the phone's connections die silently while it is locked. */
  readonly losesNetwork: boolean;
}

export interface MeetingResult {
  /** Whether the phone has the smaller id, and therefore sends the WebRTC offers. */
  readonly phoneOffers: boolean;
  /** The round trips from opening the invite until the first state. */
  readonly join: number;
  /** The round trips from unlocking the phone until its first command has committed. */
  readonly unlock: number;
  /** The number of WebSockets that the phone has dialed since it was unlocked. */
  readonly dials: number;
}

const roundTripMs = 80;

class NoJitter extends Dice {
  override fraction(): number {
    return 0;
  }
}

class EvenNetwork extends Network {
  override pipe(from: SimProcess, to: SimProcess): Pipe {
    from.computer.latencyMs = roundTripMs / 4;
    to.computer.latencyMs = roundTripMs / 4;
    return super.pipe(from, to);
  }
}

/** A browser with one tab, which can be suspended. */
class Phone extends Browser {
  #tab: SimProcess | undefined;
  connector: Connector | undefined;

  override newTab(): SimProcess {
    return (this.#tab = super.newTab());
  }

  protected override createHost(deps: HostDeps, locks: LockManager): Host {
    const connector: HostDeps['connector'] = (...call) => (this.connector = deps.connector(...call));
    return super.createHost({ ...deps, connector }, locks);
  }

  lock(): void {
    this.#tab?.suspend();
  }

  unlock(): void {
    this.#tab?.resume();
    this.#tab?.later(() => this.connector?.recheck?.('resumed'));
  }
}

const machine = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (count: number, _command: null) => ({ state: count + 1, result: null }),
});

async function play(scheduler: Scheduler, { seed, losesNetwork }: Meeting): Promise<MeetingResult> {
  const network = new EvenNetwork(scheduler, new NoJitter(0, 0));
  const signaling = new PlainSignaling(network);
  const webRtc = new SimWebRtc(network);
  const newPhone = async (): Promise<Phone> => new Phone('', await makeIdentity(), signaling, webRtc, true);
  const tripsSince = (start: number): number => (scheduler.now - start) / roundTripMs;
  const patiently = { timeoutMs: 60_000 };

  const other = await newPhone();
  const otherTab = new Tab(other);
  const created = await otherTab.run((host) => host.create(machine, signaling.address, {}));
  await otherTab.run(() => created.propose(null));
  await scheduler.sleep(3000 + 17 * seed);

  const phone = await newPhone();
  const tab = new Tab(phone);
  const openedAt = scheduler.now;
  const group = await tab.run((host) => joinByInvite({ machine, invite: created.invite }, (action) => action(host)));
  const join = tripsSince(openedAt);
  if (group.state !== 1) throw new Error('the first state lacks the first command');
  await scheduler.sleep(5000 + 37 * seed);

  phone.lock();
  if (losesNetwork) phone.computer.network++;
  await otherTab.run(() => created.propose(null, patiently));
  await scheduler.sleep(20_000 + 311 * seed);
  const unlockedAt = scheduler.now;
  phone.dials = 0;
  phone.unlock();
  await tab.run(() => group.propose(null, patiently));
  const unlock = tripsSince(unlockedAt);
  await scheduler.sleep(5000);
  const phoneOffers = (phone.connector?.host ?? '') < (other.connector?.host ?? '');
  return { phoneOffers, join, unlock, dials: phone.dials };
}

async function measure(meeting: Meeting): Promise<MeetingResult | string> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(meeting.seed, 0));
  const outcomes: (MeetingResult | string)[] = [];
  void play(scheduler, meeting)
    .catch(String)
    .then((outcome) => outcomes.push(outcome));
  await scheduler.run(() => outcomes.length > 0 || scheduler.now > 600_000);
  return outcomes[0] ?? 'the meeting did not end';
}

parentPort?.on(
  'message',
  (meeting: Meeting) => void measure(meeting).then((result) => parentPort?.postMessage(result)),
);
