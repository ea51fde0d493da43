/**
 * Measures how long users of the deployed React template wait on a mobile network. The baseline is the same view on
 * Yjs. The sites alternate within each round, so that load affects them equally.
 */
import { readFileSync } from 'node:fs';
import type { SecureContextOptions } from 'node:tls';
import type { BrowserContext } from 'playwright';
import { createCertificate } from '../../scripts/shared/certificate.ts';
import { middleOf } from '../../scripts/shared/figures.ts';
import { packInto } from '../../scripts/shared/packed-package.ts';
import type { Measure, Report } from '../measure.ts';
import { step, temporaryFolder, wait } from '../watchdog.ts';
import { Origin } from './origin.ts';
import { leave, openPhone, shown, signUp, type Visit, visit } from './phone.ts';
import { installRelease, type Mode, type Site, templateSite, yjsSite } from './sites.ts';

interface Rig {
  readonly tls: SecureContextOptions;
  readonly creator: BrowserContext;
  readonly guest: BrowserContext;
}

/** The results of one round, by name: kilobytes if the name ends in `.size`, otherwise milliseconds. */
type Round = Readonly<Record<string, number>>;
type Scenario = (rig: Rig, site: Site) => Promise<Round>;

/** Creates a list with one guest, Ada. The creator's page stays open. */
async function createList(creator: BrowserContext, origin: Origin): Promise<Visit> {
  const created = await visit(creator, { origin, url: origin.url, awaited: 'Sign up' });
  await signUp(created.page, 'Ada');
  await wait('the creator to share the link', 1500);
  origin.keepConnections();
  return created;
}

/** A guest follows the link and signs up. She returns three times: online, after a deployment, and offline. */
const allVisits: Scenario = async ({ tls, creator, guest }, site) => {
  const origin = await Origin.open(site, tls);
  const created = await createList(creator, origin);
  const plan = { origin, url: created.page.url(), awaited: 'Ada' };
  const newcomer = await visit(guest, plan);
  await signUp(newcomer.page, 'Grace');
  await shown(created.page, 'Grace');
  await leave(newcomer.page);

  const returned = await visit(guest, plan);
  await leave(returned.page);

  origin.deployment = site.second;
  const deployed = await visit(guest, plan);
  await deployed.page.getByRole('heading', { name: 'Sunday' }).waitFor();
  await leave(deployed.page);

  await created.page.close();
  origin.close();
  const offline = await visit(guest, plan);
  await offline.page.close();
  return {
    paint: newcomer.paintMs,
    creator: created.shownMs,
    newcomer: newcomer.shownMs,
    'newcomer.size': newcomer.kilobytes,
    return: returned.shownMs,
    deployed: deployed.shownMs,
    'deployed.size': deployed.kilobytes,
    offline: offline.shownMs,
  };
};

const slowNewcomer: Scenario = async ({ tls, creator, guest }, site) => {
  const origin = await Origin.open(site, tls);
  const created = await createList(creator, origin);
  const newcomer = await visit(guest, { origin, url: created.page.url(), awaited: 'Ada', slowdown: 4 });
  await newcomer.page.close();
  await created.page.close();
  origin.close();
  return { newcomer: newcomer.shownMs };
};

async function openRig(): Promise<Rig> {
  const { certificate, key, publicKeyHash } = createCertificate(temporaryFolder(), '127.0.0.1');
  const tls = { cert: readFileSync(certificate), key: readFileSync(key) };
  return { tls, creator: await openPhone(publicKeyHash), guest: await openPhone(publicKeyHash) };
}

/** Reports the median of each result, and for times also the best round, which other programs have disturbed least. */
function reportRounds(report: Report, prefix: string, rounds: readonly Round[], baseline: readonly Round[]): void {
  for (const result of Object.keys(rounds[0] ?? {})) {
    const samples = rounds.flatMap((round) => round[result] ?? []);
    const floors = baseline.flatMap((round) => round[result] ?? []);
    const name = `${prefix}.${result}`;
    const unit = result.endsWith('.size') ? 'kB' : 'ms';
    report({ name, ...middleOf(samples), floor: middleOf(floors).value, unit });
    if (unit === 'kB') continue;
    report({ name: `${name}.best`, value: Math.min(...samples), n: samples.length, floor: Math.min(...floors), unit });
  }
}

function measureOf(title: string, mode: Mode, scenario: Scenario): Measure {
  return async (report, { rounds = 3, against, builds = temporaryFolder() }) => {
    step('the package to be built');
    const current = await installRelease(await packInto(temporaryFolder()), builds);
    const subjects = [{ name: title, site: await templateSite(current, mode), results: [] as Round[] }];
    if (against !== undefined) {
      const other = await installRelease(against, builds);
      subjects.push({ name: `${title}.against`, site: await templateSite(other, mode), results: [] });
    }
    const baseline = { site: await yjsSite(current, mode), results: [] as Round[] };
    const rig = await openRig();
    for (let round = 0; round < rounds; round++) {
      for (const { site, results } of [...subjects, baseline]) results.push(await scenario(rig, site));
    }
    for (const { name, results } of subjects) reportRounds(report, `first-load.${name}`, results, baseline.results);
  };
}

export const hosted: Measure = measureOf('hosted', 'hosted', allVisits);
export const peerToPeer: Measure = measureOf('p2p', 'p2p', allVisits);
export const slowCpu: Measure = measureOf('slow-cpu', 'hosted', slowNewcomer);
