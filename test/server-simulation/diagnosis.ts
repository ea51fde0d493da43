/** Invariant 5, no silent failure: while a write waits, the page's status and the server must name a cause. */
import type { GroupStatus } from '../../src/group/status.ts';
import type { Page } from './page.ts';
import type { Stage } from './stage.ts';
import { watchCauses } from './true-cause.ts';

const lookMs = 1000;
/** Longer than an election and the timeouts of links, after which the status must have changed. */
const silentLooks = 12;
const fullDiskMs = 4000;

function namesCause(status: GroupStatus): boolean {
  const { cause, noLeader, storageProblem, versionProblem, server, member } = status;
  // No write waits for the server's clock.
  const waiting = cause?.kind === 'clock-behind' ? null : noLeader;
  return [waiting, storageProblem, versionProblem, server?.problem, member.halted].some(Boolean);
}

export function watchDiagnoses(stage: Stage): void {
  const { scheduler, report, server, pages } = stage;
  watchCauses(stage);
  /** The oldest pending command of each page, and how many looks in a row found no cause for it. */
  const unexplained = new WeakMap<Page, { readonly id: number; readonly looks: number }>();
  scheduler.director.every(lookMs, () => {
    for (const page of pages) {
      const { group, process } = page;
      const [oldest] = group?.pending ?? [];
      const before = unexplained.get(page);
      unexplained.delete(page);
      if (group === null || oldest === undefined || process.isStalled) continue;
      if (namesCause(group.status())) {
        report.count('cause named by a page');
        continue;
      }
      const looks = before?.id === oldest.id ? before.looks + 1 : 1;
      unexplained.set(page, { id: oldest.id, looks });
      if (looks < silentLooks) continue;
      report.tell(`  ${page.name}: ${page.describe()}`);
      report.tell(`  the server: ${server.describe()}`);
      report.fail('no-silent-failure', `a write of ${page.name} has waited ${looks} s, and its status names no cause`);
    }
    if (server.refusedWritesForMs < fullDiskMs) return;
    report.count('full disk reported');
    if (server.isReady || ![...server.advice.values()].some((advice) => /full|space/.test(advice))) {
      report.fail('no-silent-failure', `the server's disk is full, and it reports ${server.describe()}`);
    }
  });
}
