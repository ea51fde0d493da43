/**
 * Measures a following page's time from `propose` to its result, in a group without options. After each command, the
 * same page sends it to a plain WebSocket server, so that both figures see the same path and the same load.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright';
import { type Figure, middleOf, quantile } from '../../scripts/shared/figures.ts';
import type { Connection } from '../../scripts/shared/wan/group-page.ts';
import { clientNames } from '../../scripts/shared/wan/network.ts';
import type { WanRig } from '../../scripts/shared/wan/rig.ts';
import type { GroupStatus } from '../../src/index.ts';
import { step } from '../watchdog.ts';
import type { LatencyPage } from './latency-page.ts';
import type { Size } from './round-trips.ts';

/** Returns `leader`, `voter` or `learner`; null until the group has all its voters and a leader. */
function partOf({ phase, member, server }: GroupStatus, voterCount: number): string | null {
  const voters = member.members.filter(({ kind }) => kind === 'voter');
  if (phase !== 'running' || member.leader === null || voters.length !== voterCount) return null;
  // A server takes over the lead from the page that created the group.
  if (member.role === 'leader') return server === undefined ? 'leader' : null;
  return voters.some(({ id }) => id === member.id) ? 'voter' : 'learner';
}

async function settledPart(page: Page, voters: number): Promise<string> {
  step(`the group to have ${voters} voters and a leader`);
  for (;;) {
    const part = partOf(await page.evaluate(() => latencyPage.status()), voters);
    if (part !== null) return part;
    await sleep(100);
  }
}

export interface Setup {
  readonly connection: Connection;
  readonly browsers: number;
  /** How many members vote once the group has settled. */
  readonly voters: number;
}

/** Opens a group in each browser. */
async function openPages(rig: WanRig, { connection, browsers, voters }: Setup): Promise<readonly Page[]> {
  await rig.reset();
  const pages: Page[] = [];
  let invite: string | null = null;
  for (const client of clientNames.slice(0, browsers)) {
    step(`the ${client} to open the group`);
    const page = await rig.openPage(client, 'bench/wan/latency-page.ts');
    const opening: Parameters<LatencyPage['open']> = [connection, invite];
    invite = await page.evaluate((given) => latencyPage.open(...given), opening);
    pages.push(page);
  }
  for (const page of pages) await settledPart(page, voters);
  return pages;
}

/** @param warmUps the commands that are not counted, because timeouts still adapt to the new delay */
async function measurePage(page: Page, warmUps: number, count: number): Promise<Omit<Figure, 'name'>> {
  const commands: number[] = [];
  const requests: number[] = [];
  for (let i = 0; i < warmUps + count; i++) {
    step(`command ${i + 1} of ${warmUps + count}, and a plain request`);
    const [command, request] = await page.evaluate(
      async () => [await latencyPage.propose(), await latencyPage.request()] as const,
    );
    if (i < warmUps) continue;
    commands.push(command);
    requests.push(request);
  }
  return { ...middleOf(commands), unit: 'ms', floor: quantile(requests, 0.5) };
}

/** Yields a figure for the first page of each part that follows, named like `400ms.voter`. */
export async function* commandLatencies(
  rig: WanRig,
  setup: Setup,
  { rounds, isSmallest }: Size,
): AsyncGenerator<Figure> {
  const warmUps = isSmallest ? 0 : 3;
  const commands = rounds * (isSmallest ? 1 : 10);
  const pages = await openPages(rig, setup);
  for (const roundTripMs of isSmallest ? [80] : [80, 400]) {
    await rig.network.setPaths({ roundTripMs });
    const measured = new Set<string>();
    for (const page of pages) {
      const part = await settledPart(page, setup.voters);
      if (part === 'leader' || measured.has(part)) continue;
      measured.add(part);
      const name = `${roundTripMs}ms.${part}`;
      const figure = await measurePage(page, warmUps, commands);
      const partAfter = await settledPart(page, setup.voters);
      if (partAfter !== part) throw new Error(`The page became a ${partAfter} while ${name} was measured`);
      yield { name, ...figure };
    }
  }
}
