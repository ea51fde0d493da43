/**
 * Records a group's newest commands as text, each with its author, outcome and state diff. States are retained only
 * from a command until the next call of `update`, and only for as many commands as are displayed.
 */
import { hostOf } from '../../src/ids.ts';
import { nameIn } from '../../src/group/presence.ts';
import type { AppliedCommand } from '../../src/machine/log/committed-command.ts';
import { type AnyGroup, earlierCommands, type SeenCommand } from './earlier-commands.ts';
import { diffStates, type StateDiff } from './state-diff.ts';
import { shorten, textOf } from './value-text.ts';

export interface CommandRow {
  readonly index: number;
  readonly author: string;
  readonly command: string;
  readonly isApplied: boolean;
  /** The result, or the reason for the rejection. */
  readonly outcome: string;
  /** Null if the states around the command are unknown. */
  readonly diff: StateDiff | null;
  /** Whether the outcome and the diff come from code that has been edited since. */
  readonly isOutdated: boolean;
}

export const maxRows = 50;
const textLength = 240;

type History = ReturnType<AnyGroup['control']['replica']>['member']['components']['applier'];
type Observer = NonNullable<History['observer']>;

/** The observers of each member, which has room for only one function. */
const observers = new WeakMap<History, Set<Observer>>();

function observe(history: History, observer: Observer): () => void {
  const all = observers.get(history) ?? new Set();
  observers.set(history, all.add(observer));
  history.observer = (...given) => all.forEach((each) => each(...given));
  return () => {
    all.delete(observer);
    if (all.size === 0) history.observer = null;
  };
}

export class CommandRecorder {
  readonly #group: AnyGroup;
  readonly #changed: () => void;
  #rows: readonly CommandRow[] = [];
  /** The commands since the last `update`. They are decoded and compared later, to keep the apply loop fast. */
  #fresh: Parameters<Observer>[] = [];
  #observed: { readonly history: History; readonly stop: () => void } | null = null;
  /** Aborts the reading of earlier commands. */
  #reading = new AbortController();
  /** The last index that was applied before the latest edit of the machine. */
  #editedAt = 0;
  readonly #subscriptions: readonly ((() => void) | undefined)[];

  /** @param changed called when `update` would return other rows */
  constructor(group: AnyGroup, changed: () => void) {
    this.#group = group;
    this.#changed = changed;
    this.#subscriptions = [
      // A trace listener receives an event at once whenever the group's replica is replaced, as in a tab takeover.
      group.on('trace', () => this.#followReplica()),
      group.control.machine.onEdit?.(() => {
        this.#editedAt = group.control.replica().member.appliedIndex;
        this.#rows = this.update().map((row) => ({ ...row, isOutdated: true }));
        this.#readEarlier();
      }),
    ];
  }

  #followReplica(): void {
    const history = this.#group.control.replica().member.components.applier;
    if (history === this.#observed?.history) return;
    this.#observed?.stop();
    const stop = observe(history, (...given) => {
      if (this.#fresh.push(given) > maxRows) this.#fresh.shift();
      this.#changed();
    });
    this.#observed = { history, stop };
    this.#readEarlier();
  }

  #readEarlier(): void {
    this.#reading.abort();
    const { signal } = (this.#reading = new AbortController());
    // Start after the current task, which may be inside the Raft core.
    void Promise.resolve().then(async () => {
      const earlier = await earlierCommands(this.#group, maxRows, signal);
      if (signal.aborted) return;
      const known = new Set(this.#rows.map(({ index }) => index));
      this.#add(earlier.filter(({ committed, states }) => states !== null || !known.has(committed.index)));
      this.#changed();
    });
  }

  /** Processes the commands that were applied since the last call, and returns all rows, newest first. */
  update(): readonly CommandRow[] {
    const { machine } = this.#group.control.replica().member.components;
    const describe = (command: AppliedCommand, ...states: [unknown, unknown]): SeenCommand => ({
      committed: machine.commands.describe(command),
      states,
    });
    if (this.#fresh.length > 0) this.#add(this.#fresh.splice(0).map((given) => describe(...given)));
    return this.#rows;
  }

  #add(commands: readonly SeenCommand[]): void {
    const byIndex = new Map(
      [...this.#rows, ...commands.map((seen) => this.#rowOf(seen))].map((row) => [row.index, row]),
    );
    this.#rows = [...byIndex.values()].sort((one, other) => other.index - one.index).slice(0, maxRows);
  }

  #rowOf({ committed, states }: SeenCommand): CommandRow {
    const isApplied = committed.kind === 'applied';
    return {
      index: committed.index,
      author: this.#authorOf(committed),
      command: textOf(committed.command, textLength),
      isApplied,
      outcome: isApplied ? textOf(committed.result, textLength) : shorten(committed.reason, textLength),
      diff: states && diffStates(...states),
      isOutdated: states === null && committed.index <= this.#editedAt,
    };
  }

  /** Names the authenticated user, or else the browser that has proposed the command. */
  #authorOf({ author, proposer, isDue }: SeenCommand['committed']): string {
    if (isDue) return 'scheduled';
    const { me, presence, memberId } = this.#group;
    if (author !== undefined) {
      const name = me === null ? null : nameIn(this.#group.users.list.find(({ id }) => id === author.id));
      return `${name ?? shorten(author.id, 12)} (${shorten(author.role, 40)}${author.id === me?.id ? ', you' : ''})`;
    }
    const host = hostOf(proposer);
    const name = nameIn(presence.all.find(({ member }) => hostOf(member) === host)?.value);
    return `${name ?? host.slice(0, 6)}${host === hostOf(memberId) ? ' (you)' : ''}`;
  }

  close(): void {
    for (const stop of this.#subscriptions) stop?.();
    this.#observed?.stop();
    this.#reading.abort();
  }
}
