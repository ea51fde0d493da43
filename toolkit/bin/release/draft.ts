/** Writes the file in which the developer says how to migrate from one release: a stub with the types of both sides. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { draftFolder } from '../../../src/vite/releases/history.ts';
import { pathFrom } from '../../../src/vite/releases/refusal.ts';
import type { Release } from '../../../src/vite/releases/release.ts';
import { quoted } from '../../../src/vite/releases/source-module.ts';
import { isTypeScript, readText } from '../../../src/vite/releases/syntax.ts';
import type { WorkingRules } from '../../../src/vite/releases/working-rules.ts';

/** What a step from one release lacks. The lists have paths, such as `state.title`. */
export interface Needs {
  readonly state: readonly string[];
  readonly commands: readonly string[];
  readonly dropped: readonly string[];
}

/** A stub compiles or runs long before it is right, so only its author can say that it is finished. */
const unfinished = '// TODO: Complete this file, delete this line, and run `npx flotilla release` again.';

export const isUnfinished = (path: string): boolean => readText(path).includes('TODO: Complete this file');

export function describeNeeds({ state, commands, dropped }: Needs): string[] {
  return [
    ...state.map((path) => `${path}: a stored state does not fit the new shape here. Convert it in \`migrate\`.`),
    ...dropped.map(
      (path) => `${path}: the new state has no place for this. Move it in \`migrate\`, and list it in \`removed\`.`,
    ),
    ...commands.map((path) => `${path}: a waiting command does not fit here. Convert it in \`migrateCommand\`.`),
  ];
}

function typesText(working: WorkingRules, parent: Release): string {
  const from = (path: string): string => quoted(pathFrom(draftFolder(working.folder), path));
  return `import type { ${parent.export} as previous } from ${from(join(parent.folder, parent.file))};
import type { ${working.export} as next } from ${from(working.file)};

type OldState = typeof previous.initial;
type NewState = typeof next.initial;
type OldCommand = ReturnType<typeof previous.validate>;
type NewCommand = ReturnType<typeof next.validate>;`;
}

export const draftPath = (working: WorkingRules, parent: Release): string =>
  join(draftFolder(working.folder), `from-${parent.id}.${isTypeScript(working.file) ? 'ts' : 'js'}`);

/** Never replaces a file. */
export function writeDraft(working: WorkingRules, parent: Release, needs: Needs): void {
  const isTyped = isTypeScript(working.file);
  const typed = (annotation: string): string => (isTyped ? `: ${annotation}` : '');
  const parts = [
    [unfinished, ...describeNeeds(needs).map((need) => `// - ${need}`)].join('\n'),
    ...(isTyped ? [typesText(working, parent)] : []),
    `/** Converts a group's state. Every member runs this, so it must be deterministic, and must not mutate \`state\`. */
export function migrate(state${typed('OldState')})${typed('NewState')} {
  return state;
}`,
    `/** Converts a command that was still waiting at the upgrade. Returning undefined makes that command fail. */
export function migrateCommand(command${typed('OldCommand')})${typed('NewCommand | undefined')} {
  return command;
}`,
  ];
  if (needs.dropped.length > 0) {
    parts.push(`/** The old fields whose data \`migrate\` moves or gives up. */
export const removed = [${needs.dropped.map(quoted).join(', ')}];`);
  }
  mkdirSync(draftFolder(working.folder), { recursive: true });
  writeFileSync(draftPath(working, parent), `${parts.join('\n\n')}\n`, { flag: 'wx' });
}
