/** The worker thread of `paced-join.long.test.ts`. A page that paces its connections joins a class, and reloads. */
import { parentPort } from 'node:worker_threads';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { Connect } from '../../../src/transport/network/connection.ts';
import { ConnectionPacer } from '../../../src/transport/webrtc/connection-pacer.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler, type SimProcess } from '../../../toolkit/world/scheduler.ts';
import { Browser } from '../browser.ts';
import { PlainSignaling } from '../plain-signaling.ts';
import { useGlobals } from '../world/globals.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Tab } from './simulated-tab.ts';

export interface PacedVisit {
  /** For each connection of the page, in the order of their starts, whether it is to a voter. */
  readonly toVoter: readonly boolean[];
  /** How many of them had started when the page's first command was committed. */
  readonly startedAtCommit: number;
}

class PacedWebRtc extends SimWebRtc {
  /** The connections of each tab that paces them. */
  readonly starts = new Map<SimProcess, boolean[]>();
  pacesNewTabs = false;

  override connectIn(tab: SimProcess): Connect {
    const connect = super.connectIn(tab);
    if (!this.pacesNewTabs) return connect;
    this.starts.set(tab, []);
    return new ConnectionPacer().paced((initiator, configuration, listener) => {
      this.starts.get(tab)?.push(listener.isToVoter?.() === true);
      return connect(initiator, configuration, listener);
    }, tab);
  }
}

const machine = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (count: number, _command: null) => ({ state: count + 1, result: null }),
});

async function play(scheduler: Scheduler, peers: number): Promise<PacedVisit[]> {
  const network = new Network(scheduler, new Dice(1, 1));
  const signaling = new PlainSignaling(network);
  const webRtc = new PacedWebRtc(network);
  const newBrowser = async (latencyMs: number): Promise<Browser> => {
    const browser = new Browser('', await makeIdentity(), signaling, webRtc, true);
    browser.computer.latencyMs = latencyMs;
    return browser;
  };
  const { invite } = await new Tab(await newBrowser(10)).run((host) => host.create(machine, signaling.address, {}));
  for (let count = 1; count < peers; count++) {
    // The early members vote. They are the farthest away, so that they would otherwise be connected last.
    await new Tab(await newBrowser(count < 5 ? 10 : 1)).run((host) => host.join(machine, invite, {}));
    await scheduler.sleep(3000);
  }
  webRtc.pacesNewTabs = true;
  const phone = await newBrowser(1);
  const visit = async (): Promise<PacedVisit> => {
    const tab = new Tab(phone);
    await tab.run(async (host) => (await host.join(machine, invite, {})).propose(null));
    const toVoter = [...webRtc.starts.values()].at(-1) ?? [];
    const startedAtCommit = toVoter.length;
    await scheduler.sleep(20_000);
    await tab.close();
    await scheduler.sleep(100);
    return { toVoter, startedAtCommit };
  };
  return [await visit(), await visit()];
}

async function measure(peers: number): Promise<PacedVisit[] | string> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(1, 0));
  const outcomes: (PacedVisit[] | string)[] = [];
  void play(scheduler, peers)
    .catch(String)
    .then((outcome) => outcomes.push(outcome));
  await scheduler.run(() => outcomes.length > 0 || scheduler.now > 600_000);
  return outcomes[0] ?? 'the visits did not end';
}

parentPort?.on('message', (peers: number) => void measure(peers).then((result) => parentPort?.postMessage(result)));
