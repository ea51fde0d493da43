/** Invariant 5, no silent failure: the cause in a page's status must agree with the state of the simulated world. */
import type { Cause } from '../../src/group/cause.ts';
import type { Page } from './page.ts';
import type { Stage } from './stage.ts';

const lookMs = 1000;
/** A cause may be outdated for this many looks in a row: longer than the timeouts of links and the reconnect delays. */
const outdatedLooks = 20;

const blamesBrowsers: readonly Cause['kind'][] = ['no-quorum', 'no-members-online', 'peers-unreachable'];

/** Returns the fact that contradicts a page's cause, or null if none does. */
function contradiction({ server, scheduler }: Stage, page: Page, cause: Cause): string | null {
  const isOffline = page.browser.computer.offlineUntil > scheduler.now;
  const isServerHealthy = server.healthySince <= scheduler.now && !server.isBusy;
  const { kind } = cause;
  if (kind === 'offline') return isOffline ? null : 'it is online';
  if (isOffline || server.serving === null) {
    const isWrong =
      blamesBrowsers.includes(kind) || kind === 'not-admitted' || (kind === 'connecting' && cause.to === 'server');
    return isWrong ? 'it cannot reach the server' : null;
  }
  if (!isServerHealthy) return null;
  // A page with a read-only invite does not learn why a server stops hosting the group.
  const isInformed = page.group?.status().server !== undefined;
  if (kind === 'server-unreachable' && isInformed) return 'the server is healthy';
  if (kind === 'not-admitted' && isInformed) {
    const hosted = server.groups.find(({ id }) => id === page.site.id);
    return hosted?.status().quorum.reached === false ? null : 'the server is healthy and does not lack a quorum';
  }
  return kind === 'loading' ? 'no download takes this long' : null;
}

export function watchCauses(stage: Stage): void {
  const { scheduler, report, pages } = stage;
  const contradicted = new WeakMap<Page, { readonly fact: string; readonly looks: number }>();
  scheduler.director.every(lookMs, () => {
    for (const page of pages) {
      const before = contradicted.get(page);
      contradicted.delete(page);
      const cause = page.group?.status().cause;
      if (cause === undefined || page.process.isStalled) continue;
      report.count(`cause ${cause.kind}`);
      const fact = contradiction(stage, page, cause);
      if (fact === null) continue;
      const looks = before?.fact === fact ? before.looks + 1 : 1;
      contradicted.set(page, { fact, looks });
      if (looks < outdatedLooks) continue;
      report.tell(`  ${page.name}: ${page.describe()}`);
      report.fail('no-silent-failure', `${page.name} has reported ${cause.kind} for ${looks} s, although ${fact}`);
    }
  });
}
