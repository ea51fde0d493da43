/** Decides whether the groups of each parent can move to a candidate, and asks for a migration where they cannot. */
import { Refusal, releaseCommand, shown } from '../../../src/vite/releases/refusal.ts';
import type { Release } from '../../../src/vite/releases/release.ts';
import type { WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import { describeNeeds, draftPath, type Needs, writeDraft } from './draft.ts';
import type { FrozenFiles } from './frozen-files.ts';
import { compareInitial, conversionProblems, evaluate, type Evaluated, hasHandwrittenStep } from './run-check.ts';
import { checkTypes, type TypeFindings } from './type-check.ts';
import type { ViteProject } from './vite-project.ts';

export interface Examination {
  readonly project: ViteProject;
  readonly working: WorkingRules;
  readonly frozen: FrozenFiles;
  readonly parents: readonly Release[];
  /** The existing files of conversions, by parent. */
  readonly drafts: ReadonlyMap<string, string>;
  /** Whether the developer wants to write a conversion from every parent. */
  readonly wantsDrafts: boolean;
  readonly isDryRun: boolean;
}

const noFindings: TypeFindings = { state: [], commands: [], dropped: [], untyped: [], errors: [] };
const unique = (...lists: readonly (readonly string[])[]): string[] => [...new Set(lists.flat())];

function needsOf({ machine }: Evaluated, step: Evaluated['steps'][number], types: TypeFindings): Needs {
  const { previous, conversions = {} } = step;
  const initial = compareInitial(previous.initial, machine.initial);
  const removed: readonly unknown[] = Array.isArray(conversions.removed) ? conversions.removed : [];
  return {
    // `initial` can hold sample data, which a migrated state rightly lacks.
    state: unique(types.state, 'migrate' in conversions ? [] : initial.unfit),
    commands: types.commands,
    dropped: unique(types.dropped, initial.dropped).filter((path) => !removed.includes(path)),
  };
}

export const uncheckedTypes = (reason: string): string =>
  `Not checked, because ${reason}: the types of the state and the commands. Only the fields of \`initial\` are ` +
  'compared. For any other new shape, such as a field of an item in a list, run `npx flotilla release --draft`.';

/**
 * Returns what could not be checked, in sentences.
 * @throws Refusal if a migration is missing or wrong. It has then written the missing stubs.
 */
export async function examine(examination: Examination): Promise<string[]> {
  const { project, working, frozen, parents, drafts, wantsDrafts, isDryRun } = examination;
  const evaluated = await evaluate(project, working, frozen, parents);
  const types = await checkTypes(working.folder, frozen, parents);
  const findings = 'steps' in types ? types.steps : [];

  const requests = evaluated.steps.flatMap((step, i) => {
    const parent = parents[i];
    if (parent === undefined) return [];
    const found = findings[i] ?? noFindings;
    const needs = needsOf(evaluated, step, found);
    const draft = drafts.get(parent.id);
    const problems = describeNeeds(needs);
    if (draft !== undefined) {
      problems.push(...conversionProblems(step.previous, step.conversions ?? {}), ...found.errors);
    } else if (hasHandwrittenStep(step.previous, evaluated.machine)) {
      problems.push(`A release never calls the conversions in ${shown(working.file)}. Move them here.`);
    }
    if (problems.length === 0 && (draft !== undefined || !wantsDrafts)) return [];

    const path = shown(draft ?? draftPath(working, parent));
    const list = problems.map((problem) => `  - ${problem}`);
    if (draft !== undefined) return [`Correct ${path}:`, ...list];
    if (isDryRun) return [`A real run would write ${path}, for you to complete:`, ...list];
    writeDraft(working, parent, needs);
    return [`Complete ${path}${list.length > 0 ? ':' : '.'}`, ...list];
  });
  if (requests.length > 0) {
    const heading = `Nothing was released: existing groups need a migration to the rules in ${shown(working.file)}.`;
    throw new Refusal(heading, ...requests, `Then run ${releaseCommand} again.`);
  }

  if ('skipped' in types) return [uncheckedTypes(types.skipped)];
  const untyped = unique(...findings.map((found) => found.untyped));
  if (untyped.length === 0) return [];
  return [
    `Not checked, because the type is any or unknown: ${untyped.join(', ')}. For a new shape there, use --draft.`,
  ];
}
