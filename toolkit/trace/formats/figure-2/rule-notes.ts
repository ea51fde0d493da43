/**
 * Finds the rules of figure 2 that a trace breaks even if no damage follows, for `verdict.ts`. A rule gets one note,
 * and only with proof: a correct Raft gets none, however little of its run is logged.
 */
import type { EventTable } from '../event-table.ts';
import { placeText } from '../traced-event.ts';
import { ElectionChecks } from './election-checks.ts';
import type { Evidence } from './evidence.ts';
import { type NotedRule, notedRules, type Report } from './noted-rules.ts';
import { ReplicationChecks } from './replication-checks.ts';
import { transitionsOf } from './transitions.ts';

/** Returns the voters of the whole run; undefined if they are unknown or change. */
function fixedVoters({ voters, doubts }: EventTable, given?: readonly string[]): readonly string[] | undefined {
  const [only, another] = voters.values;
  if (another !== undefined || doubts.has('voters')) return undefined;
  return given ?? (only?.length === 1 ? only[0] : undefined);
}

/** Returns a note on the first line that breaks each rule. The demo turns a note's last sentence into a link. */
export function ruleNotes(table: EventTable, evidence: Evidence, voters?: readonly string[]): string[] {
  const found = new Map<NotedRule, { readonly row: number; readonly message: string }>();
  const report: Report = (rule, row, message) => {
    if (row < (found.get(rule)?.row ?? table.length)) found.set(rule, { row, message });
  };
  for (const { process, rows } of evidence.servers) {
    const election = new ElectionChecks(evidence, report);
    const replication = new ReplicationChecks(evidence, report, fixedVoters(table, voters));
    for (const transition of transitionsOf(evidence, rows, table.truncated.has(process))) {
      election.check(transition);
      replication.check(transition);
    }
    replication.flush();
  }
  return [...found]
    .sort(([, one], [, other]) => one.row - other.row)
    .map(([id, { row, message }]) => {
      const { rule, lesson, step } = notedRules[id];
      const place = placeText(table.placeAt(row));
      return `Broken rule ${id} in ${place}: ${message}. Rule: ${rule}. Lesson: lab/#lesson=${lesson}&step=${step}`;
    });
}
