/**
 * Measures a following page's time from `propose` to its result, with and without `earlyCommit`. After each command,
 * the same page sends it to a plain WebSocket server, so that both figures see the same path and the same load.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright';
import { type Figure, middleOf, progress, quantile } from '../../scripts/shared/figures.ts';
import type { Connection } from '../../scripts/shared/wan/group-page.ts';
import type { WanRig } from '../../scripts/shared/wan/rig.ts';
import { withTimeout } from '../../scripts/shared/wan/scenarios.ts';
import type { GroupStatus } from '../../src/index.ts';
import type { LatencyOptions } from './latency-page.ts';

const roundTrips = [80, 400];
const commandsPerRound = 10;
/** The commands that are not counted, because timeouts still adapt to the new delay. */
const warmUps = 3;
const settleTimeoutMs = 60_000;

const statusOf = (page: Page): Promise<GroupStatus> =>
  withTimeout(
    'Reading the status',
    page.evaluate(() => latencyPage.status()),
  );

/** Returns `leader`, `voter` or `learner`; null until the group has its two voters and a leader. */
function partOf({ phase, member, server }: GroupStatus): string | null {
  const voters = member.members.filter(({ kind }) => kind === 'voter');
  if (phase !== 'running' || member.leader === null || voters.length !== 2) return null;
  // A server takes over the lead from the page that created the group.
  if (member.role === 'leader') return server === undefined ? 'leader' : null;
  return voters.some(({ id }) => id === member.id) ? 'voter' : 'learner';
}

/** @throws Error with the page's status, if the group does not settle in time */
async function settledPart(page: Page): Promise<string> {
  const deadline = performance.now() + settleTimeoutMs;
  for (;;) {
    const status = await statusOf(page);
    const part = partOf(status);
    if (part !== null) return part;
    if (performance.now() > deadline) {
      throw new Error(
        `The group has no two voters and a leader after ${settleTimeoutMs} ms: ${JSON.stringify(status)}`,
      );
    }
    await sleep(100);
  }
}

/** Opens a group in both browsers. */
async function openPages(rig: WanRig, options: LatencyOptions): Promise<readonly Page[]> {
  await rig.reset();
  const pages: Page[] = [];
  let invite: string | null = null;
  for (const client of ['host', 'guest'] as const) {
    const page = await rig.openPage(client, 'bench/wan/latency-page.ts');
    const opening: Promise<string> = page.evaluate((given) => latencyPage.open(...given), [options, invite] as const);
    invite = await withTimeout('Opening a group', opening);
    pages.push(page);
  }
  // The joining page is first, because its status has the cause if the browsers cannot connect.
  for (const page of pages.toReversed()) await settledPart(page);
  return pages;
}

async function measurePage(page: Page, count: number): Promise<Omit<Figure, 'name'>> {
  const commands: number[] = [];
  const requests: number[] = [];
  for (let i = 0; i < warmUps + count; i++) {
    const pair = page.evaluate(async () => [await latencyPage.propose(), await latencyPage.request()] as const);
    const [command, request] = await withTimeout('A command and a plain request', pair);
    if (i < warmUps) continue;
    commands.push(command);
    requests.push(request);
  }
  return { ...middleOf(commands), unit: 'ms', floor: quantile(requests, 0.5) };
}

/** Yields a figure for each following page, named like `400ms.early.voter`. */
export async function* commandLatencies(rig: WanRig, connection: Connection, rounds: number): AsyncGenerator<Figure> {
  for (const earlyCommit of [false, true]) {
    const pages = await openPages(rig, { ...connection, earlyCommit });
    for (const roundTripMs of roundTrips) {
      await rig.network.setPaths({ roundTripMs });
      for (const page of pages) {
        const part = await settledPart(page);
        if (part === 'leader') continue;
        const name = `${roundTripMs}ms.${earlyCommit ? 'early' : 'default'}.${part}`;
        progress(name);
        const figure = await measurePage(page, rounds * commandsPerRound);
        const partAfter = await settledPart(page);
        if (partAfter !== part) throw new Error(`The page became a ${partAfter} while ${name} was measured`);
        yield { name, ...figure };
      }
    }
  }
}
