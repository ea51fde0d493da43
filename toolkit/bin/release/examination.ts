/** Decides whether the groups of each parent can move to a candidate, and asks for a migration where they cannot. */
import { sealedOptions } from '../../../src/machine/environment/seal.ts';
import { Refusal, releaseCommand, shown } from '../../../src/vite/releases/refusal.ts';
import type { Release } from '../../../src/vite/releases/release.ts';
import { checkUnpinnedInput } from '../../../src/vite/releases/unpinned-input.ts';
import type { WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import {
  accountedMark,
  describeGap,
  describeNeeds,
  draftPath,
  type Needs,
  releaseOf,
  revertNeed,
  unaskedGaps,
  writeDraft,
} from './draft.ts';
import type { FrozenFiles } from './frozen-files.ts';
import type { Gap } from './migration-gaps.ts';
import { compareInitial, conversionProblems, evaluate, type Evaluated, hasHandwrittenStep } from './run-check.ts';
import { checkTypes, type TypeCheck, type TypeFindings } from './type-check.ts';
import type { ViteProject } from './vite-project.ts';

export interface Examination {
  readonly project: ViteProject;
  readonly working: WorkingRules;
  readonly frozen: FrozenFiles;
  readonly parents: readonly Release[];
  /** The existing files of conversions, by parent. */
  readonly drafts: ReadonlyMap<string, string>;
  /** What the history asks for, by parent. */
  readonly gaps: ReadonlyMap<string, readonly Gap[]>;
  /** The parent of `--from`, whose draft skips migrations on purpose. */
  readonly shortcut: Release | undefined;
  /** Whether the developer wants to write a conversion from every parent. */
  readonly wantsDrafts: boolean;
  readonly isDryRun: boolean;
}

export interface Examined {
  /** The warnings, and what could not be checked, in sentences. */
  readonly remarks: readonly string[];
  /** The ids of the parents without a schema that can be sent the new commands unchanged. */
  readonly sameCommands: readonly string[];
}

type Step = Evaluated['steps'][number];

const noFindings: TypeFindings = {
  ...{ state: [], commands: [], dropped: [], other: [], untyped: [], errors: [] },
  hasSameCommands: false,
};
const unique = (...lists: readonly (readonly string[])[]): string[] => [...new Set(lists.flat())];

/** Returns whether nothing decides at run time which commands of a new page the old reducer understands (C23). */
function lacksRevert({ previous, conversions = {} }: Step): boolean {
  const { command: schema } = previous.definedBy as { readonly command?: unknown };
  return schema === undefined && !('revertCommand' in conversions);
}

function needsOf({ machine }: Evaluated, step: Step, types: TypeFindings): Needs {
  const { previous, conversions = {} } = step;
  const initial = compareInitial(previous.initial, machine.initial);
  const removed: readonly unknown[] = Array.isArray(conversions.removed) ? conversions.removed : [];
  const inInitial = [...initial.unfit, ...initial.dropped];
  return {
    // `initial` can hold sample data, which a migrated state rightly lacks.
    state: unique(types.state, 'migrate' in conversions ? [] : initial.unfit),
    commands: types.commands,
    dropped: unique(types.dropped, initial.dropped).filter((path) => !removed.includes(path)),
    mayBeStored: unique(types.state, types.commands, types.dropped).some((path) => !inInitial.includes(path)),
    lacksRevert: lacksRevert(step),
  };
}

/** Returns the gaps of a parent about which the developer has not been asked. */
function openGaps({ gaps, drafts, shortcut }: Examination, parent: Release): Gap[] {
  const unasked = (id: string, draft: string): Gap[] =>
    id === shortcut?.id ? [] : unaskedGaps(draft, gaps.get(id) ?? []);
  const own = drafts.get(parent.id);
  if (own !== undefined) return unasked(parent.id, own);
  // A draft from before the merge does more than catch up, so this parent lacks it too.
  const older = [...drafts].filter(([id, draft]) => unasked(id, draft).length > 0);
  return [...(gaps.get(parent.id) ?? []), ...older.map(([, file]): Gap => ({ kind: 'skipped', file }))];
}

export const uncheckedTypes = (reason: string): string =>
  `Not checked, because ${reason}: the types of the state and the commands. Only the fields of \`initial\` are ` +
  'compared. For any other new shape, such as a field of an item in a list, run `npx flotilla release --draft`.';

function uncheckedParts(types: TypeCheck): string[] {
  if ('skipped' in types) return [uncheckedTypes(types.skipped)];
  const untyped = unique(...types.steps.map((found) => found.untyped));
  if (untyped.length === 0) return [];
  return [
    `Not checked, because the type is any or unknown: ${untyped.join(', ')}. For a new shape there, use --draft.`,
  ];
}

/** @throws Refusal if a migration is missing or wrong. It has then written the missing stubs. */
export async function examine(examination: Examination): Promise<Examined> {
  const { project, working, frozen, parents, drafts, wantsDrafts, isDryRun } = examination;
  const evaluated = await evaluate(project, working, frozen, parents);
  const options = sealedOptions(evaluated.machine.definedBy ?? {});
  const warnings = await checkUnpinnedInput(working, drafts.values(), options);
  const types = await checkTypes(working.folder, frozen, parents);
  const findings = 'steps' in types ? types.steps : [];

  const sameCommands: string[] = [];
  const requests = evaluated.steps.flatMap((step, i) => {
    const parent = parents[i];
    if (parent === undefined) return [];
    const found = findings[i] ?? noFindings;
    const needs = needsOf(evaluated, step, found);
    const draft = drafts.get(parent.id);
    const gaps = openGaps(examination, parent);
    const problems = [...describeNeeds(needs), ...gaps.map(describeGap)];
    if (draft !== undefined) {
      for (const id of unique(gaps.map(releaseOf))) problems.push(`Then name ${id} in the line "${accountedMark}".`);
      problems.push(...conversionProblems(step.previous, step.conversions ?? {}), ...found.errors);
    } else if (hasHandwrittenStep(step.previous, evaluated.machine)) {
      problems.push(`A release never calls the conversions in ${shown(working.file)}. Move them here.`);
    }
    if (needs.lacksRevert) {
      // Equal types are no evidence beside a migration, which can give them another meaning.
      const hasMigration = draft !== undefined || wantsDrafts || problems.length > 0;
      if (found.hasSameCommands && !hasMigration) sameCommands.push(parent.id);
      else problems.push(revertNeed);
    }
    if (problems.length === 0 && (draft !== undefined || !wantsDrafts)) return [];

    const path = shown(draft ?? draftPath(working, parent));
    const list = problems.map((problem) => `  - ${problem}`);
    if (draft !== undefined) return [`Correct ${path}:`, ...list];
    if (isDryRun) return [`A real run would write ${path}, for you to complete:`, ...list];
    writeDraft(working, parent, needs, gaps);
    return [`Complete ${path}${list.length > 0 ? ':' : '.'}`, ...list];
  });
  if (requests.length > 0) {
    const heading = `Nothing was released: existing groups need a migration to the rules in ${shown(working.file)}.`;
    throw new Refusal(heading, ...requests, `Then run ${releaseCommand} again.`);
  }
  return { remarks: [...warnings, ...uncheckedParts(types)], sameCommands };
}
