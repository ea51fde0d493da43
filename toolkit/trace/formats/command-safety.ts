/**
 * Checks that entries with the same index and term have the same command, for `verdict.ts`. The other judges identify
 * an entry by its index and term, which assumes this.
 */
import type { Index, Term } from '../../../src/core/types.ts';
import { rules } from '../rules.ts';
import { labelOf } from '../safety.ts';
import { CountColumn, NumberColumn, type NumberList } from './columns.ts';
import { compareCommands, isEmpty } from './command-comparison.ts';
import { comparedParts, contrasted } from './command-excerpts.ts';
import { type Appearance, type Change, CommandMutations } from './command-mutations.ts';
import { type LoggedCommand, noCommand } from './command-store.ts';
import { isAlike, type Likeness } from './command-texts.ts';
import type { EventTable } from './event-table.ts';
import type { Histories } from './histories.ts';
import type { Finding } from './majorities.ts';
import { idOf, type State, type Step, stepsOf } from './states.ts';
import { isolated, placeText } from './traced-event.ts';

const doubts = {
  unclear: 'they may be one command that is serialized in two ways',
  rounded: 'the numbers are equal as doubles, so one server may have rounded them',
  guessed: 'one text may be the other in hexadecimal, base64 or another encoding',
  dummy: 'the first entry after a snapshot may be a dummy',
  index: 'the start of a log is guessed',
  hashes: 'these servers have no hash in common, so they may compute hashes differently',
};

/** Why a logged command may not be that of its entry; null if it certainly is. */
const caveats = [null, 'dummy', 'index'] as const;

/** A command that an event shows for an entry. */
interface Sighting {
  /** Its id in the `CommandStore`. */
  readonly command: number;
  readonly row: number;
  readonly caveat: (typeof caveats)[number];
}

const entriesPerBlock = 16;
/** An entry with more forms than this has long had a finding. */
const maxSightings = 8;

/** The first sighting of each distinct command of each entry. They are linked lists in columns, to save memory. */
class Sightings {
  readonly #blocks: Map<string, number> = new Map();
  readonly #heads: CountColumn = new CountColumn();
  readonly #next: CountColumn = new CountColumn();
  readonly #commands: NumberColumn = new NumberColumn();
  readonly #rows: NumberColumn = new NumberColumn();
  readonly #caveats: NumberColumn = new NumberColumn();
  #size = 0;
  /** Consecutive entries mostly share their block. */
  #last = { term: 0, group: -1, block: 0 };

  slotOf(index: Index, term: Term): number {
    const group = Math.floor(index / entriesPerBlock);
    if (this.#last.term !== term || this.#last.group !== group) {
      const key = `${term} ${group}`;
      const block = this.#blocks.get(key) ?? this.#blocks.size;
      this.#blocks.set(key, block);
      this.#last = { term, group, block };
    }
    return this.#last.block * entriesPerBlock + (index % entriesPerBlock);
  }

  /** Returns the sightings of an entry, earliest first. */
  at(slot: number): Sighting[] {
    const found: Sighting[] = [];
    for (let node = this.#heads.get(slot); node !== undefined; node = this.#next.get(node)) {
      const caveat = caveats[this.#caveats.get(node)] ?? null;
      found.unshift({ command: this.#commands.get(node), row: this.#rows.get(node), caveat });
    }
    return found;
  }

  add(slot: number, { command, row, caveat }: Sighting): void {
    const node = this.#size++;
    this.#commands.set(node, command);
    this.#rows.set(node, row);
    this.#caveats.set(node, caveats.indexOf(caveat));
    this.#next.set(node, this.#heads.get(slot));
    this.#heads.set(slot, node);
  }
}

/** A process's state, with the ids of the commands in its last reported log. */
export interface Logged {
  readonly state: State;
  readonly commands: NumberList | undefined;
}

/** Returns what a process has logged after a step. An event without a log keeps the commands of `before`. */
export function loggedAfter(table: EventTable, { row, state }: Step, before: Logged | undefined): Logged {
  const commands = table.stateAt(row).log === undefined ? before?.commands : table.commands.idsAt(row);
  const isKnown = state.isLogReported && !table.hasMark(row, 'unknownStart');
  return { state, commands: isKnown ? commands : undefined };
}

/** Counts from the end of the list, because a dummy and compacted entries are removed only from the terms. */
export function commandAt({ state: { log }, commands }: Logged, index: Index): number {
  if (commands === undefined || index <= log.start || index > log.last) return noCommand;
  return commands.at(commands.length - 1 - (log.last - index)) ?? noCommand;
}

interface Conflict {
  readonly rule: 'matching' | 'entry';
  readonly index: Index;
  readonly term: Term;
  readonly earlier: Sighting;
  readonly later: Sighting;
  readonly doubt: string | undefined;
}

interface Comparison {
  readonly id: number;
  readonly otherId: number;
  readonly likeness: Likeness;
  readonly alias: string | undefined;
}

/** The same two commands meet again for each further follower, and when they are committed. */
const recentComparisons = 256;

/** A process that has this many hashes, and shares none with another, probably computes them in its own way. */
const telltaleHashes = 3;

export interface CommandVerdict {
  /** The findings by row. */
  readonly findings: ReadonlyMap<number, readonly Finding[]>;
  readonly notes: readonly string[];
  readonly hasCompared: boolean;
}

/**
 * Checks the whole trace, up to `limit` findings. Only the whole trace shows which commands were mutated, so a trace
 * that has any is checked again, with the original commands in their place.
 */
export function judgeCommands(table: EventTable, histories: Histories, limit: number): CommandVerdict {
  const asLogged = new CommandJudge(table, histories, null);
  const findings = asLogged.findings(limit);
  const mutations = new CommandMutations(table.commands, asLogged.changes, asLogged.commits);
  if (mutations.first === undefined) return { findings, notes: [], hasCompared: asLogged.hasCompared };
  return {
    findings: new CommandJudge(table, histories, mutations).findings(limit),
    notes: [mutationNote(table, mutations.first)],
    hasCompared: true,
  };
}

function mutationNote(table: EventTable, { process, index, previous, command, row }: Change): string {
  const [before, after] = textsOf(table.commands.get(previous), table.commands.get(command));
  return (
    `Committed entry ${index} of ${labelOf(idOf(process))} changes from ${before} to ${after} in ` +
    `${placeText(table.placeAt(row))}. It is not counted, because the state machine probably mutates a value that it ` +
    'shares with the log. Copy each command before you apply it.'
  );
}

class CommandJudge {
  /** Whether any command was compared with that of another server, or with an earlier one that differs. */
  hasCompared = false;
  /** The changes of committed commands. They are collected only while the mutations are unknown. */
  readonly changes: Change[] = [];
  /** The highest commit index of each process so far, also from before a restart. */
  readonly commits: Map<string, Index> = new Map();
  readonly #mutations: CommandMutations | null;
  readonly #table: EventTable;
  readonly #histories: Histories;
  readonly #sightings = { matching: new Sightings(), entry: new Sightings() };
  readonly #comparisons: (Comparison | undefined)[] = [];
  readonly #conflicts: Conflict[] = [];
  /** The rules with a doubtful conflict. Only the first one becomes a note. */
  readonly #suspected: Set<string> = new Set();
  /** The processes that seem to compact their logs without reporting it. */
  readonly #shifted: Set<string> = new Set();
  /** The row in which each command was first seen, by its id. */
  readonly #firstRows: CountColumn = new CountColumn();
  /** For each process: how many commands it has logged, and the processes that first logged them. */
  readonly #sources: Map<string, { count: number; readonly processes: Set<string> }> = new Map();
  /** The highest index that a snapshot can cover so far. */
  #committed: Index = 0;

  constructor(table: EventTable, histories: Histories, mutations: CommandMutations | null) {
    this.#mutations = mutations;
    this.#table = table;
    this.#histories = histories;
  }

  /** Checks the whole trace, and returns the findings by row. It stops after `limit` of them. */
  findings(limit: number): ReadonlyMap<number, readonly Finding[]> {
    const table = this.#table;
    const findings = new Map<number, Finding[]>();
    if (table.commands.isEmpty) return findings;
    const logs = new Map<string, Logged>();
    for (const step of stepsOf(table)) {
      const { row, state } = step;
      const before = logs.get(state.id);
      const now = loggedAfter(table, step, before);
      logs.set(state.id, now);
      this.#judge(step, now, before);
      const process = table.processAt(row);
      this.commits.set(process, Math.max(this.commits.get(process) ?? 0, state.commit));
      // After a change, the conflicts may all be mutations, and the second check needs every one of those.
      if (this.#conflicts.length >= limit && this.changes.length === 0) break;
    }
    for (const conflict of this.#conflicts.slice(0, limit)) {
      const { row } = conflict.later;
      const finding = this.#findingOf(conflict);
      if (findings.get(row)?.push(finding) === undefined) findings.set(row, [finding]);
    }
    return findings;
  }

  #judge({ row, state }: Step, now: Logged, before: Logged | undefined): void {
    const { log, commit } = state;
    const process = this.#table.processAt(row);
    const fields = this.#histories.byProcess.get(process)?.fields;
    this.#committed = Math.max(this.#committed, fields?.has('commit') === true ? commit : log.last);
    if (now.commands === undefined || (log === before?.state.log && commit <= before.state.commit)) return;
    if (fields?.has('first') !== true && before !== undefined && hasShifted(now, before)) this.#shifted.add(state.id);
    const isIndexGuessed = this.#isIndexGuessed(row, state);
    const committedBefore = before?.state.commit ?? 0;
    const from = log === before?.state.log ? Math.max(log.start, committedBefore) : log.start;
    const to = log === before?.state.log ? Math.min(log.last, commit) : log.last;
    for (let index = from + 1; index <= to; index++) {
      const command = commandAt(now, index);
      const term = log.termAt(index) ?? 0;
      if (command === noCommand || term === 0) continue;
      const isNew =
        before === undefined || commandAt(before, index) !== command || before.state.log.termAt(index) !== term;
      const mayBeDummy = log.start > 0 && index === log.start + 1 && index <= this.#committed;
      const isNewlyCommitted = index <= commit && (isNew || index > committedBefore);
      if (!isNew && !isNewlyCommitted) continue;
      if (mayBeDummy && isFiller(this.#table.commands.get(command), index)) continue;
      const caveat = isIndexGuessed ? 'index' : mayBeDummy ? 'dummy' : null;
      const appearance = { process, index, term, command, row, commit };
      // A dummy can replace a command only when the log's start moves.
      const isSameEntry = caveat === null || (caveat === 'dummy' && before?.state.log.start === log.start);
      if (isNew && isSameEntry && before !== undefined) this.#noteChange(appearance, before);
      const original = isNew ? this.#mutations?.originalOf(appearance) : this.#mutations?.lastOriginalOf(appearance);
      const sighting = { command: original ?? command, row, caveat } as const;
      if (isNew) this.#noteSource(sighting);
      if (isNew) this.#compare('matching', index, term, sighting);
      if (isNewlyCommitted) this.#compare('entry', index, term, sighting);
    }
  }

  /** Records a command that replaces another in a committed entry. */
  #noteChange(appearance: Appearance, before: Logged): void {
    const { process, index, term, command, commit } = appearance;
    const previous = commandAt(before, index);
    if (this.#mutations !== null || previous === noCommand || before.state.log.termAt(index) !== term) return;
    const isAtCommit = index > (this.commits.get(process) ?? 0);
    if ((isAtCommit && index > commit) || isAlike(this.#comparisonOf(previous, command).likeness)) return;
    this.changes.push({ ...appearance, previous, isAtCommit });
  }

  #isIndexGuessed(row: number, { id, log, isStartGuessed }: State): boolean {
    const table = this.#table;
    if (isStartGuessed || this.#shifted.has(id) || (table.maxLogStarts.get(row) ?? 0) > 0) return true;
    return log.start > 0 && table.doubts.has('snapshot index');
  }

  #compare(rule: Conflict['rule'], index: Index, term: Term, later: Sighting): void {
    const sightings = this.#sightings[rule];
    const slot = sightings.slotOf(index, term);
    const known = sightings.at(slot);
    const process = this.#table.processAt(later.row);
    this.hasCompared ||= known.some(({ row }) => this.#table.processAt(row) !== process);
    const covers = ({ caveat }: Sighting): boolean => caveat === null || later.caveat !== null;
    if (known.some((earlier) => earlier.command === later.command && covers(earlier))) return;
    const conflicts: Conflict[] = [];
    for (const earlier of known) {
      const { likeness, alias } = this.#comparisonOf(earlier.command, later.command);
      if (isAlike(likeness) && covers(earlier)) {
        if (likeness === 'guessed' || likeness === 'rounded') {
          this.#record({ rule, index, term, earlier, later, doubt: doubts[likeness] });
        }
        return;
      }
      if (likeness === 'same') continue;
      const caveat = earlier.caveat ?? later.caveat ?? (likeness === 'different' ? null : likeness);
      const ofAlias = alias === undefined ? undefined : `"${alias}" may not mean "command"`;
      conflicts.push({ rule, index, term, earlier, later, doubt: caveat === null ? ofAlias : doubts[caveat] });
    }
    if (known.length < maxSightings) sightings.add(slot, later);
    const conflict = conflicts.find(({ doubt }) => doubt === undefined) ?? conflicts[0];
    if (conflict !== undefined) this.#record(conflict);
  }

  #comparisonOf(id: number, otherId: number): Comparison {
    const known = this.#comparisons[otherId % recentComparisons];
    if (known?.id === id && known.otherId === otherId) return known;
    const one = this.#table.commands.get(id);
    const other = this.#table.commands.get(otherId);
    const comparison = { id, otherId, likeness: compareCommands(one, other), alias: one.alias ?? other.alias };
    this.#comparisons[otherId % recentComparisons] = comparison;
    return comparison;
  }

  #record(conflict: Conflict): void {
    this.hasCompared = true;
    if (conflict.doubt !== undefined) {
      // A doubtful difference between committed entries has its note already, from when they were appended.
      if (this.#suspected.has('matching')) return;
      this.#suspected.add(conflict.rule);
    }
    this.#conflicts.push(conflict);
  }

  #noteSource({ command, row }: Sighting): void {
    const first = this.#firstRows.get(command) ?? row;
    this.#firstRows.set(command, first);
    const process = this.#table.processAt(row);
    const sources = this.#sources.get(process) ?? { count: 0, processes: new Set() };
    this.#sources.set(process, sources);
    sources.count++;
    sources.processes.add(this.#table.processAt(first));
  }

  /** Returns whether nothing shows that the processes of two events compute their hashes alike. */
  #mayHashDifferently(row: number, otherRow: number): boolean {
    const one = this.#sources.get(this.#table.processAt(row));
    const other = this.#sources.get(this.#table.processAt(otherRow));
    if (one === undefined || other === undefined || Math.min(one.count, other.count) < telltaleHashes) return false;
    return ![...one.processes].some((process) => other.processes.has(process));
  }

  #findingOf({ rule, index, term, earlier, later, doubt }: Conflict): Finding {
    const table = this.#table;
    const logged = table.commands.get(later.command);
    const loggedBefore = table.commands.get(earlier.command);
    const areHashes = logged.command === undefined || loggedBefore.command === undefined;
    const server = labelOf(idOf(table.processAt(later.row)));
    const other = labelOf(idOf(table.processAt(earlier.row)));
    const [command, commandBefore] = textsOf(logged, loggedBefore);
    const known = `${commandBefore} (${isolated(placeText(table.placeAt(earlier.row)))})`;
    const message =
      rule === 'matching'
        ? `${server} has ${command} in entry ${index} of term ${term}, where ${other} had ${known}`
        : `${server} commits ${command} at index ${index}, where ${other} committed ${known}`;
    const reason = doubt ?? (areHashes && this.#mayHashDifferently(earlier.row, later.row) ? doubts.hashes : undefined);
    if (reason !== undefined) return { ...rules[rule], message, doubt: reason };
    const property = rule === 'matching' ? 'Log Matching (section 5.3)' : 'State Machine Safety (section 5.4)';
    return { ...rules[rule], message: `${message}, which violates ${property}` };
  }
}

/** Returns whether a command is what programs put into the dummy for a snapshot that ends at `index`. */
const isFiller = ({ command }: LoggedCommand, index: Index): boolean =>
  command !== undefined && (command === index || isEmpty(command));

/** Shows what differs between two commands, or between their hashes if those were compared. */
function textsOf(one: LoggedCommand, other: LoggedCommand): readonly [string, string] {
  const [left, right] = comparedParts(one, other);
  const [text, otherText] = contrasted(left.value, right.value);
  return [`the ${left.noun} ${isolated(text)}`, `the ${right.noun} ${isolated(otherText)}`];
}

/** Returns whether a log now begins with a later command of the previous one, as after a compaction and an append. */
function hasShifted(now: Logged, before: Logged): boolean {
  const index = now.state.log.start + 1;
  const first = commandAt(now, index);
  if (first === noCommand || first === commandAt(before, index)) return false;
  return [...(before.commands ?? [])].includes(first);
}
