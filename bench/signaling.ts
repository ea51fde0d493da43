/**
 * Measures the capacity of a signaling server. It runs in its own process, pinned to one core if `taskset` is
 * installed; all clients run in this process. Idle clients with one topic each come first, then topics of ten members
 * that relay to each other. The baseline is a bare relay without topics or limits, measured alternately.
 */
import { progress, quantile } from '../scripts/shared/figures.ts';
import { forEachAtOnce, LoadClient } from '../scripts/shared/signaling-clients.ts';
import { checkOpenFiles, restingMetrics, SignalingProcess } from '../scripts/shared/signaling-process.ts';
import type { Measure } from './measure.ts';
import { type Couple, Relaying, Throughput } from './relaying.ts';

const connections = 5000;
const topics = 500;
const members = 10;
const messagesPerSecond = 2000;
const underWay = 256;
const atOnce = 64;
const turnMs = 2500;

const topicOf = (i: number): string => `topic ${i % topics}`;
/** Pairs of members, as many as each topic has. */
function couples(clients: readonly LoadClient[]): Couple[] {
  const found: Couple[] = [];
  for (let i = 0; i + topics < clients.length; i += 2 * topics) {
    for (let j = i; j < i + topics; j++) {
      const one = clients[j];
      const other = clients[j + topics];
      if (one !== undefined && other !== undefined) found.push({ topic: topicOf(j), one, other });
    }
  }
  return found;
}

async function openAll(url: string, n: number, nameOf: (i: number) => string): Promise<LoadClient[]> {
  const clients: LoadClient[] = [];
  // The clients of one topic join in order, even if a later one connects first.
  await forEachAtOnce(n, Math.min(atOnce, topics), async (i) => {
    const client = await LoadClient.open(url);
    await client.join(nameOf(i));
    clients[i] = client;
    if (i % 100 === 0) progress(`connecting: ${i} of ${n}`);
  });
  return clients;
}

export const signaling: Measure = async (report, rounds = 4) => {
  checkOpenFiles(connections + topics * (members + 2) + 200);
  const most = String(connections + topics * members + 10);
  const limits = ['--max-connections', most, '--max-connections-per-address', most];
  const server = await SignalingProcess.start([...limits, '--max-messages-per-second', '100000']);
  const relay = await SignalingProcess.startScript('bench/bare-relay.ts');
  if (!server.isPinned) console.error('taskset is not installed: the signaling server may use several cores');
  const inTurns = async (measured: readonly { turn(ms: number): Promise<void> }[]): Promise<void> => {
    for (let turn = 1; turn <= rounds; turn++) {
      progress(`relaying: round ${turn} of ${rounds}`);
      for (const one of measured) await one.turn(turnMs);
    }
  };
  try {
    const floorClients = await openAll(relay.url, 2 * topics, topicOf);
    const empty = await restingMetrics(server);
    const startedAt = performance.now();
    await openAll(server.url, connections, (i) => `idle ${i}`);
    const rate = connections / ((performance.now() - startedAt) / 1000);
    report({ name: 'signaling.connect', value: rate, unit: 'connections/s', n: connections });
    const idle = await restingMetrics(server);
    const memory = (idle.residentBytes - empty.residentBytes) / connections;
    report({ name: 'signaling.memory', value: memory, unit: 'bytes/connection', n: connections });

    const clients = await openAll(server.url, topics * members, topicOf);
    const relaying = new Relaying(couples(clients), messagesPerSecond);
    const floor = new Relaying(couples(floorClients), messagesPerSecond);
    await inTurns([relaying, floor]);
    for (const share of [0.5, 0.99]) {
      const value = quantile(relaying.latencies, share);
      const least = quantile(floor.latencies, share);
      const n = relaying.latencies.length;
      report({ name: `signaling.relay.p${100 * share}`, value, floor: least, unit: 'ms', n });
    }
    const throughput = new Throughput(couples(clients).slice(0, topics), underWay);
    const fastest = new Throughput(couples(floorClients).slice(0, topics), underWay);
    await inTurns([throughput, fastest]);
    const value = throughput.rate;
    const n = throughput.arrived;
    report({ name: 'signaling.throughput', value, floor: fastest.rate, unit: 'messages/s', n });
    const faults = [relaying, floor, throughput, fastest].flatMap((measured) => measured.faults);
    if (faults.length > 0) throw new Error([...new Set(faults)].join('\n'));
  } finally {
    await relay.stop();
    await server.stop();
  }
};
