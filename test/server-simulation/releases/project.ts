/**
 * The application of the plan `releases`: a list, and the builds that its developers make of it. Every build has
 * another reducer and another `initial`, so a state shows which code has applied each command and each migration.
 */
import { z } from 'zod';
import { crc32c } from '../../../src/encoding/crc32c.ts';
import type { ApplyContext } from '../../../src/machine/machine.ts';
import { defineMachine, type MachineOptions, type ReducerMachine } from '../../../src/machine/define/reducer.ts';
import { isPredicting } from '../../../src/machine/environment/rules-scope.ts';
import { firstReleaseVersion } from '../../../src/machine/releases/fingerprint.ts';
import type { Dice } from '../../../toolkit/world/dice.ts';
import type { Report } from '../report.ts';

export interface Command {
  readonly id: number;
  /** Stands for the meaning of a command, which a release can change, as from euros to cents. */
  readonly unit: string;
}

const command = z.object({ id: z.number(), unit: z.string() });

export type List = readonly string[];

/** What a proposer learns: the length of the list with its item, and the checksum of that list. */
export interface Receipt {
  readonly length: number;
  readonly checksum: number;
}

export interface Build {
  readonly label: string;
  readonly machine: ReducerMachine<List, Command, Receipt>;
  readonly unit: string;
  readonly hasMay: boolean;
  readonly hasDue: boolean;
  /** This build and all that it descends from. */
  readonly ancestry: ReadonlySet<Build>;
}

/** Which builds define an option: `some` lets each new build add it. */
export type Spread = 'none' | 'all' | 'some';

export interface ProjectPlan {
  /** Whether the first build has no fingerprint. */
  readonly isAdopted: boolean;
  readonly may: Spread;
  readonly due: Spread;
}

/** The id of scheduled commands. */
const dueId = 0;

export const checksumOf = (list: List): number => crc32c(new TextEncoder().encode(list.join()));

export const isItemOf = (id: number, item: string): boolean => item.endsWith(`:${id}`);

export class Project {
  readonly builds: Build[] = [];
  readonly first: Build;
  readonly #plan: ProjectPlan;
  readonly #dice: Dice;
  readonly #report: Report;
  /** The first result that any replica has computed for each log index. */
  readonly #results = new Map<number, { readonly item: string; readonly checksum: number }>();

  constructor(plan: ProjectPlan, dice: Dice, report: Report) {
    this.#plan = plan;
    this.#dice = dice;
    this.#report = report;
    this.first = this.release([], plan.isAdopted);
  }

  /** The builds that no other descends from. */
  get tips(): readonly Build[] {
    return this.builds.filter((build) => this.builds.every((other) => other === build || !other.ancestry.has(build)));
  }

  /** Makes a build, and numbers it as `flotilla release` does. Without parents, it is one whose releases were lost. */
  release(parents: readonly Build[], isAdopted = false): Build {
    const dice = this.#dice;
    const number = this.builds.length + 1;
    const newest = Math.max(firstReleaseVersion - 1, ...parents.map(({ machine }) => machine.version));
    const version = isAdopted ? 1 : newest + 1;
    const label = `${version}-${number}`;
    const defines = (spread: Spread): boolean => spread === 'all' || (spread === 'some' && dice.chance(0.3));
    const hasMay = parents.some((parent) => parent.hasMay) || defines(this.#plan.may);
    const hasDue = defines(this.#plan.due);
    const unit = (dice.chance(0.5) ? parents[0]?.unit : undefined) ?? label;
    const [step, ...merges] = parents.map((parent) => this.#stepFrom(parent, label, unit));
    const options: MachineOptions<List, Command, Receipt> = {
      name: 'list',
      version,
      initial: [label],
      command,
      apply: (list, given, context) => this.#apply(build, list, given, context),
      ...(!isAdopted && { fingerprint: number.toString(16).padStart(10, 'f'), merges }),
      ...(hasMay && ({ may: 'editor' } as object)),
      ...(hasDue && { due: (list: List) => (list.length % 4 === 1 ? { at: 0, command: { id: dueId, unit } } : null) }),
      ...step,
    };
    const ancestry = new Set(parents.flatMap((parent) => [...parent.ancestry]));
    const build: Build = { label, machine: defineMachine(options), unit, hasMay, hasDue, ancestry };
    ancestry.add(build);
    this.builds.push(build);
    const features = `${hasMay ? ', may' : ''}${hasDue ? ', due' : ''}`;
    this.#report.tell(`build ${label} follows [${parents.map((one) => one.label).join(' ')}]: unit ${unit}${features}`);
    return build;
  }

  #stepFrom(parent: Build, label: string, unit: string) {
    // Like a multiplication, a conversion spoils a command that is already in the target's unit.
    const conversion = (from: string, to: string) => (given: unknown) => {
      const { id, unit: actual } = given as Command;
      return { id, unit: actual === from ? to : `${actual} converted to ${to}` };
    };
    const isConverted = unit !== parent.unit;
    return {
      previous: parent.machine,
      migrate: (list: unknown) => [...(list as List), `${parent.label}>${label}`],
      ...(isConverted && { migrateCommand: conversion(parent.unit, unit) }),
      ...(isConverted && this.#dice.chance(0.6) && { revertCommand: conversion(unit, parent.unit) }),
    };
  }

  /** The reducer of every build. It also checks that all replicas compute the same at each log index. */
  #apply({ label, unit, hasMay }: Build, list: List, given: Command, { index, author, isDue }: ApplyContext) {
    const fail = (problem: string): void => this.#report.fail('versions', `at index ${index}, ${label} ${problem}`);
    const item = `${label}:${given.id}`;
    const state = [...list, item];
    const checksum = checksumOf(state);
    const applied = { state, result: { length: state.length, checksum } };
    // A sender's trial only guesses the index, and is not committed.
    if (isPredicting()) return applied;
    if (given.unit !== unit) fail(`applies a command in the unit ${given.unit}`);
    if (hasMay !== (author !== undefined)) fail(`applies a command ${hasMay ? 'without' : 'with'} an author`);
    if (isDue) this.#report.count('due command');
    const first = this.#results.get(index) ?? { item, checksum };
    this.#results.set(index, first);
    if (first.checksum !== checksum)
      fail(`reaches ${state.join(' ')}, unlike the replica that has added ${first.item}`);
    return applied;
  }
}
