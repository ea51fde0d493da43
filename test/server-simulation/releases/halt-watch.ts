/**
 * Compares, throughout a run of the plan `releases`, what each tab reports with which replicas have really halted.
 * News takes time, so a difference is a violation only if it lasts while no fault delays the news.
 */
import type { Invariant } from '../report.ts';
import type { Team } from './team.ts';
import type { Visit } from './visit.ts';

const sampleMs = 250;

interface Check {
  readonly invariant: Invariant;
  readonly limitMs: number;
  /** Returns what is wrong with a tab that has opened the group, or null. */
  readonly find: (visit: Visit, team: Team) => string | null;
}

function findHiddenHalt({ member, group, isHalted }: Visit): string | null {
  if (!member?.halted || (isHalted && group?.status().member.halted)) return null;
  return 'has halted, but does not report it';
}

function findWrongPrimary(visit: Visit, team: Team): string | null {
  const primary = team.visitsOf(visit.browser).find(({ isPrimary }) => isPrimary);
  if (primary === undefined || primary.tab.process.isStalled || !visit.isWorking) return null;
  if (primary.member?.halted) return `works, but the halted ${primary.name} holds the store`;
  const isNewer = visit.build.machine.version > primary.build.machine.version;
  return isNewer ? `works, but the older ${primary.name} holds the store` : null;
}

/** Returns the member of a tab or of the backend that leads in `term` although it has halted. */
function haltedLeaderOf({ visits, server }: Team, term: number | undefined) {
  const run = server?.serving;
  const hosted = !run || run.process.isStalled ? [] : run.groups.map(({ control }) => control.replica().member);
  const members = [...hosted, ...[...visits].flatMap(({ member }) => member ?? [])];
  return members.find((member) => member.halted && member.components.raft.role === 'leader' && member.term === term);
}

function findHaltedLeader({ group, member }: Visit, team: Team): string | null {
  const leader = haltedLeaderOf(team, member?.term);
  if (group === null || leader === undefined || !team.isCalm) return null;
  const name = leader.id.slice(0, 4);
  team.report.count('status under a halted leader');
  const status = group.status();
  if (status.cause?.kind === 'stalled' && status.cause.reason === 'replication')
    return `blames slow devices while the halted ${name} leads`;
  const isPresented = status.quorum.reached || status.member.leader === leader.id;
  return isPresented ? `presents the halted ${name} as a working leader` : null;
}

const checks: readonly Check[] = [
  { invariant: 'no-silent-failure', limitMs: 1000, find: findHiddenHalt },
  { invariant: 'liveness', limitMs: 8000, find: findWrongPrimary },
  { invariant: 'no-silent-failure', limitMs: 2000, find: findHaltedLeader },
];

export function watchHalts(team: Team): void {
  const { scheduler, report, visits } = team;
  for (const { invariant, limitMs, find } of checks) {
    const wrongSince = new WeakMap<Visit, number>();
    scheduler.director.every(sampleMs, () => {
      for (const visit of visits) {
        const isRunning = visit.group !== null && visit.member !== null && !visit.tab.process.isStalled;
        const problem = isRunning && !visit.isOutsider ? find(visit, team) : null;
        const since = wrongSince.get(visit) ?? scheduler.now;
        if (problem === null) wrongSince.delete(visit);
        else if (scheduler.now - since < limitMs) wrongSince.set(visit, since);
        else report.fail(invariant, `${visit.name} ${problem}\n${team.describe()}`);
      }
    });
  }
}
