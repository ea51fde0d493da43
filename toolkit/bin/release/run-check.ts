/** Runs a candidate beside its parents, and checks what its source does not show. This also works in JavaScript. */
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { conversionNames } from '../../../src/vite/releases/index-file.ts';
import { reasonOf, Refusal, shown } from '../../../src/vite/releases/refusal.ts';
import type { Release } from '../../../src/vite/releases/release.ts';
import { quoted } from '../../../src/vite/releases/source-module.ts';
import type { WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import { withScratch } from './folder-writes.ts';
import type { FrozenFiles } from './frozen-files.ts';
import type { ViteProject } from './vite-project.ts';

export type Machine = MachineDefinition<unknown, unknown, unknown>;

/** The exports of a file of conversions. */
export type Conversions = Readonly<Record<string, unknown>>;

export interface Evaluated {
  readonly machine: Machine;
  /** In the order of the parents. */
  readonly steps: readonly { readonly previous: Machine; readonly conversions?: Conversions }[];
}

function entryText({ record }: FrozenFiles, parents: readonly Release[]): string {
  const lines = [`export { ${record.export} as machine } from ${quoted(`./${record.file}`)};`];
  const steps = parents.map((parent, i) => {
    lines.push(`import { ${parent.export} as previous${i} } from ${quoted(`../${parent.id}/${parent.file}`)};`);
    const file = record.parents[i]?.conversions;
    if (file === undefined) return `{ previous: previous${i} }`;
    lines.push(`import * as conversions${i} from ${quoted(`./${file}`)};`);
    return `{ previous: previous${i}, conversions: conversions${i} }`;
  });
  return [...lines, `export const steps = [${steps.join(', ')}];`].join('\n');
}

/** @throws Refusal if the candidate does not load, or cannot follow its parents */
export async function evaluate(
  project: ViteProject,
  working: WorkingRules,
  frozen: FrozenFiles,
  parents: readonly Release[],
): Promise<Evaluated> {
  const file = shown(working.file);
  const files = new Map([...frozen.files, ['.entry.js', entryText(frozen, parents)]]);
  const evaluated = await withScratch(working.folder, files, async (scratch) => {
    try {
      return (await project.evaluate(scratch, '.entry.js')) as Evaluated;
    } catch (error) {
      throw new Refusal(
        `${file} or a migration does not load in Node: ${reasonOf(error)}`,
        'Correct that, and try again. The rules need a file of their own, without code of the page.',
      );
    }
  });

  const { machine, steps } = evaluated;
  const options = (machine as Partial<Machine> | undefined)?.definedBy;
  if (options === undefined || !('initial' in options && 'apply' in options) || machine.fingerprint !== undefined) {
    throw new Refusal(
      `\`${working.export}\` of ${file} must come from \`defineMachine\`, without a \`fingerprint\`.`,
      'A byte machine or a persistent machine needs versions by hand: remove the plugin `releases` for it.',
    );
  }
  for (const { previous } of steps) {
    if (previous.name !== machine.name) {
      throw new Refusal(
        `The machine was called "${previous.name}", and under another name it would open none of its groups.`,
        `Restore that name in ${file}, and try again. A different machine needs another \`folder\` in \`releases()\`.`,
      );
    }
    if (previous.hasPeople !== undefined && machine.hasPeople === undefined) {
      throw new Refusal(
        'A release cannot remove `may`, because access control never ends in a group.',
        `Put it back in ${file}, and try again. \`may: 'editor'\` allows all commands to everybody who can write.`,
      );
    }
  }
  return evaluated;
}

/** Returns why a file of conversions cannot work, in sentences. */
export function conversionProblems(previous: Machine, conversions: Conversions): string[] {
  const problems = Object.entries(conversions).flatMap(([name, value]) => {
    if (name === 'removed') return Array.isArray(value) ? [] : '`removed` must be a list.';
    if (!conversionNames.includes(name))
      return `It exports \`${name}\`, which is none of ${conversionNames.join(', ')}.`;
    return typeof value === 'function' ? [] : `\`${name}\` must be a function.`;
  });
  const { migrate } = conversions as { readonly migrate?: (state: unknown, version: number) => unknown };
  if (problems.length > 0 || migrate === undefined) return problems;
  try {
    return migrate(previous.initial, previous.version) === undefined ? ['`migrate` returns no state.'] : [];
  } catch (error) {
    return [`\`migrate\` fails for a group that still has the initial state: ${reasonOf(error)}`];
  }
}

/** Returns whether a version with conversions was added to the machine itself, where nothing calls them. */
export function hasHandwrittenStep(previous: Machine, { version, definedBy = {} }: Machine): boolean {
  return version > previous.version && conversionNames.some((name) => name in definedBy);
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;

const kindOf = (value: unknown): string => (Array.isArray(value) ? 'array' : isRecord(value) ? 'record' : typeof value);

/** Compares two initial states, which shows a new or a removed field even without types. */
export function compareInitial(old: unknown, next: unknown, path = 'state'): { unfit: string[]; dropped: string[] } {
  if (!isRecord(old) || !isRecord(next)) {
    const isSameKind = (old ?? null) === null || (next ?? null) === null || kindOf(old) === kindOf(next);
    return { unfit: isSameKind ? [] : [path], dropped: [] };
  }
  const results = Object.keys({ ...old, ...next }).map((key) => {
    if (!Object.hasOwn(old, key)) return { unfit: [`${path}.${key}`], dropped: [] };
    if (!Object.hasOwn(next, key)) return { unfit: [], dropped: [`${path}.${key}`] };
    return compareInitial(old[key], next[key], `${path}.${key}`);
  });
  return { unfit: results.flatMap(({ unfit }) => unfit), dropped: results.flatMap(({ dropped }) => dropped) };
}
