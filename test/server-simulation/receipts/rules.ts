/**
 * The application of the plan `receipts`: a list of marks, whose rules depend on the engine that runs them. Each engine
 * is deterministic, so only other members can notice a difference.
 */
import { crc32c } from '../../../src/encoding/crc32c.ts';
import type { Group } from '../../../src/group/group.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { ApplyContext, MachineDefinition } from '../../../src/machine/machine.ts';
import type { Report } from '../report.ts';

export type Engine = 'x' | 'y';
export type Version = 1 | 2;
export type Marks = readonly string[];

export interface State {
  readonly marks: Marks;
  readonly timer: { readonly id: string; readonly at: number } | null;
}

export interface Command {
  readonly id: string;
  /** Whether its effect depends on the engine. */
  readonly isSensitive: boolean;
  /** Schedules a sensitive command after this time. */
  readonly timerMs?: number;
}

/** A result is the checksum of the marks, so it names the state that its author is shown. */
export type MarksGroup = Group<State, Command, number>;
export type Machine = MachineDefinition<State, Command, number>;

export interface RulesPlan {
  /** With `value`, the engines compute different marks. With `built-in`, the engine `y` throws. */
  readonly difference: 'none' | 'value' | 'built-in';
  readonly hasRoles: boolean;
}

export class Rules {
  readonly #plan: RulesPlan;
  readonly #report: Report;
  readonly #marks = new Map<number, Marks>();
  readonly #machines = new Map<string, Machine>();

  constructor(plan: RulesPlan, report: Report) {
    this.#plan = plan;
    this.#report = report;
  }

  /** Returns the marks that a result names. */
  marksOf(result: number): Marks {
    const marks = this.#marks.get(result);
    if (marks === undefined) throw new Error(`no member has computed the result ${result}`);
    return marks;
  }

  machine(engine: Engine, version: Version): Machine {
    const key = `${engine}${version}`;
    const machine = this.#machines.get(key) ?? this.#define(engine, version);
    this.#machines.set(key, machine);
    return machine;
  }

  #define(engine: Engine, version: Version): Machine {
    const { difference, hasRoles } = this.#plan;
    const signed = (id: string): string => (difference === 'value' ? id + engine : id);
    const apply = (state: State, { id, isSensitive, timerMs }: Command, { time, isDue }: ApplyContext) => {
      if (isDue) this.#report.count('due command');
      // A due command that is rejected would stop the schedule, so it only loses its mark.
      const isLacking = difference === 'built-in' && engine === 'y' && isSensitive;
      if (isLacking && !isDue) throw new ReferenceError('Temporal is not defined');
      const marks = isLacking ? state.marks : [...state.marks, isSensitive ? signed(id) : id];
      const started = timerMs === undefined ? state.timer : { id: `${id}!`, at: time + timerMs };
      const result = crc32c(new TextEncoder().encode(marks.join(' ')));
      this.#marks.set(result, marks);
      return { state: { marks, timer: isDue ? null : started }, result };
    };
    const migrate = (old: unknown): State => ({ ...(old as State), marks: [...(old as State).marks, signed('v2')] });
    return defineMachine<State, Command, number>({
      name: 'marks',
      version,
      initial: { marks: [], timer: null },
      apply,
      due: ({ timer }) => timer && { at: timer.at, command: { id: timer.id, isSensitive: true } },
      ...(hasRoles && ({ may: 'editor' } as object)),
      ...(version === 2 && { previous: this.machine(engine, 1), migrate }),
    });
  }
}

export const startsWith = (marks: Marks, start: Marks): boolean => start.every((mark, i) => marks[i] === mark);

/** Describes where `shown` leaves `marks`. */
export function describeFork(shown: Marks, marks: Marks): string {
  const at = shown.findIndex((mark, i) => marks[i] !== mark);
  return `mark ${at + 1} was ${shown[at]}, and is ${marks[at] ?? 'missing'}`;
}

export const lastOf = (marks: Marks): string => `${marks.length} marks (${marks.slice(-6).join(' ')})`;
