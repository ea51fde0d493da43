/** What a checkpoint expects of the timers. It judges them by the pages' states, which record when each has fired. */
import { idsIn, machineOf, type State } from './application.ts';
import type { Page } from './page.ts';
import type { Site } from './site.ts';
import type { Stage } from './stage.ts';
import { longestDelayMs, nextTimer } from './timers.ts';

/** After a fault: a lease or a pause between attempts, and loading the group. */
const recoveryMs = 45_000;
const onTimeMs = 1000;
/** A server stores only approximately when it has stopped counting the time. */
const toleranceMs = 1000;

/** Whether the server's option `machines` covers the group, which must be the only one of its namespace. */
function isInMachines({ plan, sites }: Stage, site: Site): boolean {
  const isAlone = sites.every((other) => other === site || other.plan.serverName !== site.plan.serverName);
  return plan.hasMachines === true && isAlone;
}

export function installMachines(stage: Stage): void {
  stage.server.machineOf = (name) => {
    const site = stage.sites.find(({ plan }) => plan.serverName === name);
    if (site === undefined || !isInMachines(stage, site)) return null;
    const { plan, deployed, backendMachines } = site;
    return (backendMachines[deployed] ??= machineOf(plan, { version: deployed, fault: null }, stage.report));
  };
}

/** If all clocks are right, no timer fires early in real time either. */
function checkDelays({ report, plan }: Stage, site: Site, { timers = [] }: State): void {
  const { name, rights, recoveries, bytes } = site;
  const mayBeHandedOver = !site.staysWithServer && (!plan.server.keepsVote || bytes > 0);
  const mayPageHaveLed = mayBeHandedOver || recoveries.size > 0;
  for (const { id, at, delayMs, startedAt, fired } of rights.areClocksTrusted ? timers : []) {
    if (fired === null || fired.at - startedAt >= delayMs - toleranceMs) continue;
    // A page that leads does not count its pauses, and the server then catches up (C16). The date must still hold.
    if (site.plan.isCreatedByBackend && mayPageHaveLed && fired.at >= at - toleranceMs) continue;
    report.fail('durability', `timer ${id} of ${name} has fired after ${fired.at - startedAt} of ${delayMs} ms`);
  }
}

/** While writers are online and idle, every timer fires, and within a second of its time. */
export async function awaitTimers(stage: Stage, site: Site, { group }: Page): Promise<void> {
  const { scheduler, report } = stage;
  // C16: after a server's clock was ahead, the time stands still.
  if (group === null || !site.rights.areClocksTrusted) return;
  const since = scheduler.date;
  const time = group.time();
  await scheduler.until(() => nextTimer(group.state.timers) === undefined, longestDelayMs + recoveryMs);
  checkDelays(stage, site, group.state);
  for (const { id, at, fired } of group.state.timers ?? []) {
    const lateMs = (fired?.at ?? Infinity) - since - Math.max(0, at - time);
    if (lateMs > onTimeMs)
      report.fail('liveness', `timer ${id} of ${site.name} is ${lateMs} ms late with writers online`);
    else if (at > time) report.count('timer fired on time');
  }
}

/**
 * Leaves a group unvisited until its timers are due. With `machines`, they must fire meanwhile (H15), and otherwise
 * before the next visitor's write (C13).
 * @param visit opens the group in one page, and writes
 */
export async function visitAfterTimers(stage: Stage, site: Site, visit: () => Promise<void>): Promise<void> {
  const { scheduler, report } = stage;
  const { ledger, rights, name } = site;
  await scheduler.sleep(longestDelayMs + recoveryMs);
  const { proposals, needsMarker } = ledger;
  const visitedAt = scheduler.date;
  await visit();
  const state = stage.pagesOf(site)[0]?.group?.state;
  if (state === undefined || !rights.areClocksTrusted) return;
  checkDelays(stage, site, state);
  // A backup lacks the date from which a server counts the pause of a page's group (C6).
  if (needsMarker && !site.plan.isCreatedByBackend) return;
  const writes = idsIn(state).findIndex((id) => id > proposals);
  // A restored group waits for a visitor.
  const needsNoVisitor = isInMachines(stage, site) && !needsMarker;
  // A pending write can start its timer late, for example when the visitor supplies a second disk.
  const elapsed = state.timers?.filter(({ startedAt, delayMs }) => startedAt + delayMs + recoveryMs <= visitedAt);
  for (const { id, fired } of elapsed ?? []) {
    const fail = (what: string): void => report.fail('liveness', `timer ${id} of ${name} has not fired ${what}`);
    if (fired === null || fired.writes > writes) fail("before the next visitor's write");
    else if (fired.at < visitedAt) {
      if (fired.at > visitedAt - longestDelayMs - recoveryMs) report.count('timer fired without a visitor');
    } else if (needsNoVisitor) fail('without a visitor');
    else report.count('timer fired for the next visitor');
  }
}
