/**
 * Attacks a signaling server, and watches it meanwhile: it must not end, its memory must stay within a bound and not
 * grow, and honest peers must get every message, in order and unchanged.
 */
import { spawn } from 'node:child_process';
import { quantile } from '../../shared/figures.ts';
import { type HonestPairs, openPairs, pass } from '../../shared/signaling-clients.ts';
import {
  type SignalingMetrics,
  SignalingProcess,
  checkOpenFiles,
  restingMetrics,
} from '../../shared/signaling-process.ts';

interface AttackTotals {
  readonly sessions: number;
  readonly frames: number;
  readonly bytes: number;
}

/** Long enough that a leak of memory shows. */
const attackSeconds = 40;
const pairCount = 5;
const messagesPerSecond = 200;
/** Limit for memory above what the server uses with the honest peers alone. */
const allowedGrowthBytes = 400 * 1024 * 1024;
/** Limit for memory in the last third of the attack, relative to the second third: a leak would exceed it. */
const allowedDrift = 1.25;
const driftSlackBytes = 24 * 1024 * 1024;

/** @throws Error with all that went wrong */
export async function fuzzSignalingServer(seed: number): Promise<void> {
  checkOpenFiles(4000);
  // The defaults, except that idle connections are closed sooner, so that more can come.
  const server = await SignalingProcess.start(['--handshake-ms', '2000', '--ping-ms', '1000']);
  try {
    const pairs = await openPairs(server.url, pairCount, 500);
    const quiet = await measureQuiet(pairs);
    const before = await restingMetrics(server);
    const samples: SignalingMetrics[] = [];
    pairs.start(messagesPerSecond);
    const attack = attackWith(server.url, seed);
    const state = { isOver: false };
    void attack.finally(() => (state.isOver = true)).catch(() => undefined);
    while (!state.isOver && server.ended === null) {
      await pass(500);
      samples.push(await server.metrics().catch(() => before));
    }
    const { sessions, frames, bytes } = await attack;
    await pairs.stop();
    const latencies = pairs.takeLatencies();
    const peak = Math.max(...samples.map(({ residentBytes }) => residentBytes));
    const faults = [
      ...new Set(pairs.faults),
      ...(server.ended === null ? await checkRest(server) : [`the signaling server has ended: ${server.ended}`]),
      ...checkMemory(samples, before.residentBytes, peak),
    ];
    pairs.close();
    console.log(`${sessions} hostile sessions, ${frames} frames, ${mebi(bytes)}`);
    console.log(`memory: ${mebi(before.residentBytes)} before, ${mebi(peak)} at most`);
    const [usual, attacked] = [quiet, latencies].map((times) => quantile(times, 0.99).toFixed(1));
    console.log(`honest messages: ${pairs.received}, 99 % within ${attacked} ms; without the attack ${usual} ms`);
    if (faults.length > 0) throw new Error(faults.join('\n'));
  } finally {
    await server.stop();
  }
}

const mebi = (bytes: number): string => `${Math.round(bytes / 1024 / 1024)} MiB`;

async function measureQuiet(pairs: HonestPairs): Promise<number[]> {
  pairs.start(messagesPerSecond);
  await pass(2000);
  await pairs.stop();
  return pairs.takeLatencies();
}

/** Resolves when the hostile clients have finished. */
function attackWith(url: string, seed: number): Promise<AttackTotals> {
  const args = ['scripts/soak/fuzz/signaling-attackers.ts', url, String(seed), String(attackSeconds)];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  child.stdout.on('data', (data: Buffer) => (output += data.toString()));
  return new Promise((resolve, reject) => {
    child.once('close', (status) => {
      if (status === 0) resolve(JSON.parse(output) as AttackTotals);
      else reject(new Error(`the hostile clients ended with status ${status ?? 'none'}`));
    });
  });
}

/** After the attack only the honest peers may be connected, and no bytes may wait for any client. */
async function checkRest(server: SignalingProcess): Promise<string[]> {
  let last = await server.metrics();
  for (let i = 0; i < 40; i++) {
    if (last.connections === 2 * pairCount && last.bufferedBytes === 0) return [];
    await pass(250);
    last = await server.metrics();
  }
  return [
    `${last.connections} connections and ${last.bufferedBytes} bytes remain, instead of ${2 * pairCount} and none`,
  ];
}

function checkMemory(samples: readonly SignalingMetrics[], before: number, peak: number): string[] {
  const faults: string[] = [];
  if (peak > before + allowedGrowthBytes)
    faults.push(`the signaling server had ${mebi(peak)} under attack, after ${mebi(before)} before it`);
  const third = Math.floor(samples.length / 3);
  const highest = (from: number, to: number): number =>
    Math.max(...samples.slice(from, to).map(({ residentBytes }) => residentBytes));
  const middle = highest(third, 2 * third);
  const end = highest(2 * third, samples.length);
  if (end > allowedDrift * middle + driftSlackBytes)
    faults.push(`the signaling server grows: ${mebi(middle)}, then ${mebi(end)}`);
  return faults;
}
