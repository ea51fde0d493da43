/** Checks the states in a third-party trace against Raft's safety rules, for `replay.ts` and `check-trace.ts`. */
import type { NodeId } from '../../../src/core/types.ts';
import { keptUpTo, LogJudge } from '../log-safety.ts';
import { type RuleViolation, SafetyJudge } from '../safety.ts';
import { judgeCommands } from './command-safety.ts';
import { CompactedLogJudge } from './compacted-logs.ts';
import type { EventTable } from './event-table.ts';
import { Evidence } from './figure-2/evidence.ts';
import { ruleNotes } from './figure-2/rule-notes.ts';
import { Histories } from './histories.ts';
import { settleLogStarts } from './log-starts.ts';
import { LostState } from './lost-state.ts';
import { type Finding, MajorityJudge } from './majorities.ts';
import { listOf } from './reading-notes.ts';
import { firstState, idOf, type State, type Step, stepsOf } from './states.ts';
import { placeText } from './traced-event.ts';
import type { VectorClocks } from './vector-clocks.ts';

/** The events of another implementation, with their vector clocks if the format has any. */
export interface ForeignTrace {
  readonly table: EventTable;
  readonly clocks: VectorClocks | null;
}

interface Violation extends RuleViolation {
  /** The step at which the violation first shows. */
  readonly step: Step;
}

export interface Verdict {
  /** `unchecked` if no rule could be checked. */
  readonly result: 'ok' | 'violation' | 'unchecked';
  readonly violations: readonly Violation[];
  /** Sentences that name the broken rules of figure 2, and say what was guessed, dropped or not checked, and why. */
  readonly notes: readonly string[];
  readonly hasRuleNotes: boolean;
  /** Clauses that sum up why a violation could have been missed. */
  readonly limits: readonly string[];
  /** Most traces have no commands, so their absence is not among the notes. */
  readonly hasComparedCommands: boolean;
}

export const withoutTerms = 'Nothing was checked: no event has a "term" above 0.';
const withoutProcesses =
  'Nothing was checked: it is unclear which process logged each event. "process" has to be its name in "clock".';

const maxViolations = 10_000;

/** @param voters the voters of a run without membership changes */
export function verdictOn({ table, clocks }: ForeignTrace, voters?: readonly string[]): Verdict {
  const unchecked = (reason: string): Verdict => {
    return {
      result: 'unchecked',
      violations: [],
      notes: [reason, ...table.notes.sentences()],
      hasRuleNotes: false,
      limits: [],
      hasComparedCommands: false,
    };
  };
  if (table.truncated.size > 0) {
    table.notes.add(
      `A file seems to be missing or cut short: the trace refers to events of ${listOf(table.truncated)} that it lacks`,
    );
  }
  const histories = historiesOf({ table, clocks });
  const logDoubt = doubtAboutLogs(table);
  const judge = new StepJudge(table, histories, new MajorityJudge(table, clocks, histories, voters), logDoubt === null);
  const commands = logDoubt === null ? judgeCommands(table, histories, maxViolations) : null;
  const ofCommands = commands?.findings ?? new Map<number, Finding[]>();
  const { violations, suspicions } = findingsOf(table, judge, ofCommands);
  if (violations.length === 0 && !histories.hasTerm) return unchecked(withoutTerms);
  if (violations.length > 0 && table.doubts.has('processes')) return unchecked(withoutProcesses);
  const lacking = missingFields(histories);
  const gaps = [
    ...(logDoubt === null ? unknownStarts(table, histories) : [logDoubt]),
    ...(lacking.length === 0 ? [] : [`Some rules are not checked: ${lacking.join('; ')}.`]),
  ];
  const isAttributed = clocks !== null && !table.doubts.has('processes');
  const evidence = isAttributed ? new Evidence(table, clocks, histories, logDoubt === null) : null;
  const ofRules = evidence === null ? [] : ruleNotes(table, evidence, voters);
  const notes = [...ofRules, ...gaps, ...suspicions, ...(commands?.notes ?? []), ...table.notes.sentences()];
  const result = violations.length === 0 ? 'ok' : 'violation';
  return {
    result,
    violations,
    notes,
    hasRuleNotes: ofRules.length > 0,
    limits: [
      ...missingServers(table),
      ...lacking,
      ...(logDoubt !== null || histories.unknownStart !== null ? ['the logs are not fully checked'] : []),
      ...(table.garbled.size > 0 ? [`some fields of ${listOf(table.garbled)} are unreadable`] : []),
      ...(suspicions.length > 0 ? ['a possible violation could not be confirmed'] : []),
    ],
    hasComparedCommands: commands?.hasCompared ?? false,
  };
}

/** Indexes the trace, after deciding where its logs start if it leaves that open. */
function historiesOf({ table, clocks }: ForeignTrace): Histories {
  const histories = new Histories(table);
  const mayHideSnapshots = histories.hasGuessedStart || table.doubts.has('log starts');
  if (!mayHideSnapshots || doubtAboutLogs(table) !== null) return histories;
  settleLogStarts(table, clocks, histories);
  return new Histories(table);
}

/** Returns the distinct violations in chronological order, and a note on the first doubtful one of each rule. */
function findingsOf(
  table: EventTable,
  judge: StepJudge,
  ofCommands: ReadonlyMap<number, readonly Finding[]>,
): { violations: Violation[]; suspicions: string[] } {
  const violations = new Map<string, Violation>();
  const suspicions = new Map<string, string>();
  const lostState = new LostState(table);
  for (const step of stepsOf(table)) {
    const findings = [...lostState.explain(step, judge.judge(step)), ...(ofCommands.get(step.row) ?? [])];
    for (const { id, message, rule, doubt } of findings) {
      if (doubt === undefined) {
        if (!violations.has(message)) violations.set(message, { id, message, rule, step });
      } else if (!suspicions.has(id)) {
        const place = placeText(table.placeAt(step.row));
        suspicions.set(id, `Possible ${id} violation in ${place}: ${message}. It is not counted, because ${doubt}.`);
      }
    }
    if (violations.size >= maxViolations) {
      table.notes.add(`The check stopped after ${violations.size} violations`, table.placeAt(step.row));
      break;
    }
  }
  return { violations: [...violations.values()], suspicions: [...suspicions.values()] };
}

/** Returns a clause on the servers whose events are missing, if there are any. Most rules compare servers. */
function missingServers({ lanes, truncated, voters }: EventTable): string[] {
  const named = voters.values.flat(2);
  const missing = new Set([...truncated, ...named.filter((voter) => !lanes.has(voter))]);
  if (missing.size > 0) return [`events of ${listOf([...missing].sort())} are missing`];
  return lanes.size === 1 && named.length === 0 ? [`only ${listOf(lanes.keys())} has events`] : [];
}

/** The optional fields that rules depend on: each one's key in `ReportedState`, and its name in a trace. */
const checkedFields = [
  ['term', '"term"'],
  ['role', '"role"'],
  ['vote', '"votedFor"'],
  ['log', '"log"'],
  ['commit', '"commit"'],
] as const;

/** Returns clauses that name the fields that all or some processes never report. */
function missingFields({ byProcess, hasLeader }: Histories): string[] {
  const ofAll: string[] = [];
  const gaps: string[] = [];
  for (const [key, name] of checkedFields) {
    const lacking = [...byProcess.values()].filter(({ fields }) => !fields.has(key)).map(({ process }) => process);
    if (lacking.length === byProcess.size) ofAll.push(name);
    else if (lacking.length > 0) gaps.push(`no event of ${listOf(lacking)} has ${name}`);
  }
  if (ofAll.length > 0) gaps.unshift(`no event has ${ofAll.join(' or ')}`);
  if (!hasLeader && !ofAll.includes('"role"')) gaps.push('no event shows a leader');
  return gaps;
}

const remedy = '"first" has to be the index of the first entry in "log", and 0 for a dummy';

/** Returns why the logs cannot be checked, or null if they can. */
function doubtAboutLogs(table: EventTable): string | null {
  if (table.hasOnlyLogLengths) return 'Logs are not checked: the trace has only their lengths.';
  return table.doubts.has('logs') ? `Logs are not checked: their entries or indexes are guessed. ${remedy}.` : null;
}

/** Returns a sentence about the starts of logs that are unknown or assumed, if there are any. */
function unknownStarts(table: EventTable, { unknownStart }: Histories): string[] {
  if (unknownStart !== null) {
    const place = placeText(table.placeAt(unknownStart));
    return [`Logs are not checked by index where they may begin after a snapshot (${place}). ${remedy}.`];
  }
  return table.doubts.has('log starts')
    ? ['Assumed that logs without "first" are whole: none shows a compaction.']
    : [];
}

const noLog = firstState('').log;

/** Passes each step to the judges of the rules, without the parts of its state that the trace leaves open. */
class StepJudge {
  readonly #table: EventTable;
  readonly #majorities: MajorityJudge;
  readonly #areLogsJudged: boolean;
  readonly #safety: SafetyJudge = new SafetyJudge();
  readonly #logs: LogJudge = new LogJudge();
  /** Null if the start of every log is known. */
  readonly #compactedLogs: CompactedLogJudge | null;
  /** The last state of each process as it was reported, and as the judges with indexes saw it. */
  readonly #reported: Map<NodeId, State> = new Map();
  readonly #states: Map<NodeId, State> = new Map();
  /** The processes that may have led a term without the trace showing it. */
  readonly #obscure: ReadonlySet<NodeId>;
  /** Why a finding of a rule would be uncertain in this trace, by the rule's id. */
  readonly #doubts: Map<string, string> = new Map();

  constructor(table: EventTable, histories: Histories, majorities: MajorityJudge, areLogsJudged: boolean) {
    this.#table = table;
    this.#majorities = majorities;
    this.#areLogsJudged = areLogsJudged;
    this.#compactedLogs = histories.unknownStart === null ? null : new CompactedLogJudge();
    const servers = [...histories.byProcess.values()].filter(({ fields }) => fields.size > 0);
    const without = (field: 'role' | 'log' | 'term'): string[] =>
      servers.filter(({ fields }) => !fields.has(field)).map(({ process }) => process);
    const incomplete = [...table.truncated, ...table.garbled, ...without('term')];
    this.#obscure = new Set([...incomplete, ...without('role')].map(idOf));
    if (incomplete.length > 0 || without('log').length > 0) {
      this.#doubts.set('commit-own-term', 'the trace lacks some states of other servers');
    }
    // Without its index, it is unclear when an entry was appended, and so which of several configurations applies.
    if (histories.unknownStart !== null && table.voters.values.length > 1) {
      this.#doubts.set('commit-majority', 'the voters change, and the start of some logs is unknown');
    }
    if (table.doubts.has('votes')) {
      for (const id of ['single-vote', 'election-majority']) this.#doubts.set(id, '"vote" may not mean "votedFor"');
    }
  }

  judge(step: Step): Finding[] {
    const { row, state } = step;
    const { id, term, isRestart } = state;
    if (this.#table.hasMark(row, 'volatile')) return [];
    const isStartUnknown = this.#table.hasMark(row, 'unknownStart');
    if (isStartUnknown) this.#doubts.set('commit-own-term', 'the start of some logs is unknown');
    const hasLog = this.#areLogsJudged && state.isLogReported && !isStartUnknown;
    const withoutIndexes = this.#judgeWithoutIndexes(step);
    if (!hasLog || state.isTermUnknown) this.#logs.forget(id);
    if (state.isTermUnknown) return [];
    const before = this.#states.get(id);
    // Ignore roles and votes that are reported without a term.
    const role = term === 0 ? 'follower' : state.role;
    const log = hasLog ? state.log : noLog;
    const now = { ...state, role, log };
    this.#states.set(id, now);
    const isElected = role === 'leader' && this.#safety.leaderOf(term) === undefined;
    // A literal reading of figure 2 lets a follower's commit index decrease harmlessly, so check it only for leaders.
    const leadsOn = role === 'leader' && before?.role === 'leader' && before.term === term && !isRestart;
    const known = before === undefined ? null : { ...before, commit: leadsOn ? before.commit : 0 };
    const checked = before === undefined ? 0 : Math.min(before.commit, keptUpTo(log, before.log));
    const vote = term === 0 || this.#isLeaderNoted(now, before) ? null : state.vote;
    const ofState = this.#withDoubt(this.#safety.judge({ ...now, vote }, known, checked));
    const voters = (): NodeId[] => state.voters.flat().map(idOf);
    const ofLog = this.#withDoubt(hasLog ? this.#logs.judge(now, isRestart || state.mentionsRestart, voters) : null);
    const canCommit = role === 'leader' && (hasLog || (isStartUnknown && leadsOn) || this.#table.hasOnlyLogLengths);
    return [
      ofState,
      ofState === null || ofState.doubt !== undefined ? (ofLog ?? withoutIndexes) : null,
      isElected ? this.#withDoubt(this.#majorities.checkElection(step)) : null,
      canCommit ? this.#withDoubt(this.#majorities.checkCommit(step, before)) : null,
    ].filter((finding) => finding !== null);
  }

  #judgeWithoutIndexes({ row, state }: Step): Finding | null {
    if (this.#compactedLogs === null) return null;
    const before = state.isRestart || state.mentionsRestart ? undefined : this.#reported.get(state.id);
    this.#reported.delete(state.id);
    if (!state.isLogReported || state.isTermUnknown || state.term === 0) return null;
    this.#reported.set(state.id, state);
    return this.#compactedLogs.judge(state, before, this.#table.maxLogStarts.get(row) ?? state.log.start);
  }

  /** Returns whether a follower has overwritten `votedFor` with its leader, as many implementations do. */
  #isLeaderNoted({ id, role, term, vote }: State, before: State | undefined): boolean {
    if (role !== 'follower' || vote === null || before?.term !== term || before.vote === null) return false;
    const leader = this.#safety.leaderOf(term);
    return leader === undefined ? vote !== id && this.#obscure.has(vote) : vote === leader;
  }

  #withDoubt(finding: Finding | null): Finding | null {
    return finding === null ? null : { ...finding, doubt: finding.doubt ?? this.#doubts.get(finding.id) };
  }
}
