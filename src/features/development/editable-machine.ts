/** The machine that `developmentMode` returns. It delegates to the code that was defined last under its name. */
import { decodeBounded } from '../../machine/data/plain-data.ts';
import { developmentName } from '../../machine/define/development-name.ts';
import type { ApplyContext, Pinning, Restorer } from '../../machine/machine.ts';
import type { Applied, ReducerMachine } from '../../machine/define/reducer.ts';
import type { GroupRegion } from '../../machine/environment/seal.ts';
import { type AnyDefinition, type AnyInstance, Edition } from './edition.ts';
import { FirstOutcomes } from './first-outcomes.ts';
import { append, type Journal, readStep } from './journal.ts';
import { ReplayingInstance } from './replaying-instance.ts';

/**
 * Returns the name of a machine in development mode. Members refuse a machine with another name, so development groups
 * and other groups never share a member, even with releases before 0.3 or a server. An edit that adds or removes `may`
 * changes the name too, because members would then ignore the group's earlier entries.
 */
const nameOf = ({ name, hasPeople }: AnyDefinition): string => developmentName(name, hasPeople?.(1) === true);

/** Describes what cannot change in an open group: the version, and which versions have access control. */
const fixedPartOf = ({ version, hasPeople }: AnyDefinition): string =>
  JSON.stringify(Array.from({ length: version }, (_, i) => hasPeople?.(i + 1)));

export class EditableMachine implements AnyDefinition {
  readonly name: string;
  readonly version: number;
  readonly hasPeople: AnyDefinition['hasPeople'];
  /** Present for a reducer, as in `ReducerMachine`. */
  declare readonly apply?: (state: unknown, command: unknown, context: ApplyContext) => Applied<unknown, unknown>;
  /** Present for a reducer. The seal records no options, so that an edit can change them too. */
  declare readonly sealedOptionsOf?: () => null;
  readonly canBeStrict: boolean;
  readonly #listeners = new Set<() => void>();
  readonly #outcomes: FirstOutcomes;
  #edition: Edition;

  constructor(code: AnyDefinition) {
    this.name = nameOf(code);
    this.version = code.version;
    this.hasPeople = code.hasPeople;
    this.canBeStrict = code.canBeStrict === true;
    this.#outcomes = new FirstOutcomes(this.name);
    this.#edition = new Edition(code, this.#outcomes);
    if ('apply' in code) {
      this.apply = (...given) => (this.#code as ReducerMachine<unknown, unknown, unknown>).apply(...given);
      this.sealedOptionsOf = () => null;
    }
  }

  get #code(): AnyDefinition {
    return this.#edition.code;
  }

  /** Switches all groups of this machine to new code. Returns false if that takes a reload. */
  edit(code: AnyDefinition): boolean {
    if (code === this.#code) return true;
    if (fixedPartOf(code) !== fixedPartOf(this)) {
      if (this.#listeners.size > 0) {
        this.#edition.warn(
          'reload',
          'has a new `version`, or has gained or lost `may`: reload, or restart the process',
        );
      }
      return false;
    }
    this.#edition = new Edition(code, this.#outcomes);
    for (const listener of [...this.#listeners]) listener();
    return true;
  }

  onEdit(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  get hasDue(): AnyDefinition['hasDue'] {
    return this.#code.hasDue;
  }

  get initial(): unknown {
    return this.#code.initial;
  }

  forProposals(version: number): ReturnType<AnyDefinition['forProposals']> {
    return this.#code.forProposals(version);
  }

  conversion(from: number, to: number): ((body: Uint8Array) => Uint8Array) | null {
    return this.#code.conversion?.(from, to) ?? null;
  }

  pinningOf(version: number): Pinning {
    return this.#code.pinningOf?.(version) ?? 'none';
  }

  regionOf(version: number): GroupRegion | null {
    return this.#code.regionOf?.(version) ?? null;
  }

  pinsUpgrade(from: number, to: number): boolean {
    return this.#code.pinsUpgrade?.(from, to) ?? false;
  }

  validate(command: unknown): unknown {
    return this.#code.validate(command);
  }

  encode(command: unknown): Uint8Array {
    return this.#code.encode(command);
  }

  /** Decodes a command, even one that an earlier schema has accepted and the current one refuses. */
  decode(body: Uint8Array, version?: number): unknown {
    try {
      return this.#code.decode(body, version);
    } catch {
      return decodeBounded(body);
    }
  }

  decodeResult(value: Uint8Array): unknown {
    return this.#code.decodeResult(value);
  }

  create(version: number): AnyInstance {
    return this.#instanceOf(append(null, { kind: 'create', version }));
  }

  restorer(): Restorer<AnyInstance> {
    let journal: Journal | null = null;
    return {
      add: (section) => {
        journal = append(journal, readStep(section));
      },
      end: () => {
        if (journal === null) throw new RangeError('truncated snapshot: the journal is empty');
        return this.#instanceOf(journal);
      },
    };
  }

  #instanceOf(journal: Journal): AnyInstance {
    return new ReplayingInstance(() => this.#edition, journal).withFork();
  }
}
