/** Writes the file in which the developer says how to migrate from one release: a stub with the types of both sides. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { draftFolder } from '../../../src/vite/releases/history.ts';
import { pathFrom, shown } from '../../../src/vite/releases/refusal.ts';
import { isId, type Release } from '../../../src/vite/releases/release.ts';
import { readText } from '../../../src/vite/releases/saved-files.ts';
import { quoted } from '../../../src/vite/releases/source-module.ts';
import { isTypeScript } from '../../../src/vite/releases/syntax.ts';
import type { WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import type { Gap } from './migration-gaps.ts';

/** What a step from one release lacks. The lists have paths, such as `state.title`. */
export interface Needs {
  readonly state: readonly string[];
  readonly commands: readonly string[];
  readonly dropped: readonly string[];
  /** Whether only the types show a new shape, so that pages may have written it under the old release. */
  readonly mayBeStored: boolean;
  /** Whether new pages can write to the old release only through `revertCommand`, which is missing. */
  readonly lacksRevert: boolean;
}

/** A stub compiles or runs long before it is right, so only its author can say that it is finished. */
const unfinished = '// TODO: Complete this file, delete this line, and release again.';

export const isUnfinished = (path: string): boolean => readText(path).includes('TODO: Complete this file');

export const revertNeed: string =
  'command: neither a `command` schema nor the types show which commands the old rules understand. Return those ' +
  'from `revertCommand`, or a new page cannot write until its group has upgraded.';

export function describeNeeds({ state, commands, dropped }: Needs): string[] {
  return [
    ...state.map((path) => `${path}: a stored state does not fit the new shape here. Convert it in \`migrate\`.`),
    ...dropped.map(
      (path) => `${path}: the new state has no place for this. Move it in \`migrate\`, and list it in \`removed\`.`,
    ),
    ...commands.map((path) => `${path}: a waiting command does not fit here. Convert it in \`migrateCommand\`.`),
  ];
}

export function describeGap({ kind, file }: Gap): string {
  return kind === 'skipped'
    ? `${shown(file)}: other groups pass this migration, and these have not. Repeat it here, if their data needs it.`
    : `${shown(file)}: these groups have passed this migration, and the rules seem to go back. If so, reverse it here.`;
}

/** Begins the line that records what a stub has asked about. A later merge or revert can raise further questions. */
export const accountedMark = 'Accounts for the migrations of:';

export const releaseOf = ({ file }: Gap): string => basename(dirname(file));

/** Returns the gaps that have opened since a stub was written. A file without the record is taken to answer all. */
export function unaskedGaps(path: string, gaps: readonly Gap[]): Gap[] {
  const record = readText(path)
    .split('\n')
    .find((line) => line.includes(accountedMark));
  return gaps.filter((gap) => isId(releaseOf(gap)) && record?.includes(releaseOf(gap)) === false);
}

const storedNote = `// Stored data and waiting commands may already have the new shape, although the old types do not show it: a page with
// the new types can have run the old release. Keep the values that exist, as in \`{ ...defaults, ...item }\`.`;

const repairNote = `// Test this migration before you deploy it, because a later one cannot bring back what it has dropped.
// Repairing a wrong migration needs the earlier state: from a backup, or from browsers that had the option
// \`history: true\` before the upgrade.`;

/**
 * With an old schema, a stub exports no `revertCommand`, because that would switch off the check of the round trip
 * (C23).
 */
const revertNote = `// Until its group has upgraded, a new page can send a command only if the old \`command\` schema accepts it, and
// \`migrateCommand\` gives it back unchanged. Add a function \`revertCommand\` if it must send others too. It returns
// the old command, or undefined if there is none. Nothing checks that its result means the same.`;

/** It begins by holding every command, because an old reducer might ignore a new one, or take its cents for euros. */
const revertText = (typed: (annotation: string) => string): string => `/**
 * Converts a new page's command for a group that has not upgraded yet. Return \`command\` if it means the same to the
 * old rules. Returning undefined makes the command wait until the upgrade, which one old tab can block.
 */
export function revertCommand(command${typed('NewCommand')})${typed('OldCommand | undefined')} {
  return undefined;
}`;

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
export function writeDraft(working: WorkingRules, parent: Release, needs: Needs, gaps: readonly Gap[]): void {
  const isTyped = isTypeScript(working.file);
  const typed = (annotation: string): string => (isTyped ? `: ${annotation}` : '');
  const reasons = [...describeNeeds(needs), ...gaps.map(describeGap), ...(needs.lacksRevert ? [revertNeed] : [])];
  const accounted = [...new Set(gaps.map(releaseOf))].filter(isId);
  const parts = [
    [unfinished, ...reasons.map((reason) => `// - ${reason}`)].join('\n'),
    `// ${accountedMark} ${accounted.join(', ') || 'no other release'}`,
    ...(needs.mayBeStored ? [storedNote] : []),
    ...(isTyped ? [typesText(working, parent)] : []),
    repairNote,
    `/** Converts a group's state. Every member runs this, so it must be deterministic, and must not mutate \`state\`. */
export function migrate(state${typed('OldState')})${typed('NewState')} {
  return state;
}`,
    `/** Converts a command that was still waiting at the upgrade. Returning undefined makes that command fail. */
export function migrateCommand(command${typed('OldCommand')})${typed('NewCommand | undefined')} {
  return command;
}`,
    needs.lacksRevert ? revertText(typed) : revertNote,
  ];
  if (needs.dropped.length > 0) {
    parts.push(`/** The old fields whose data \`migrate\` moves or gives up. */
export const removed = [${needs.dropped.map(quoted).join(', ')}];`);
  }
  mkdirSync(draftFolder(working.folder), { recursive: true });
  writeFileSync(draftPath(working, parent), `${parts.join('\n\n')}\n`, { flag: 'wx' });
}
