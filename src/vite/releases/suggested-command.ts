/** Messages suggest `flotilla release` without arguments. This adds those that the command needs in a project. */
import { basename } from 'node:path';
import { Refusal, shown } from './refusal.ts';
import { defaultSettings, type ViteConfig } from './settings.ts';
import type { WorkingRules } from './working-rules.ts';

export const isDefaultConfig = (name: string): boolean => /^vite\.config\.[cm]?[jt]s$/.test(name);

const argumentOf = (path: string): string => shown(path).replace(/^.*[^\w./@-].*$/, '"$&"');

/** Returns the arguments without which the command would not find a machine. */
export function selectionOf({ configFile }: ViteConfig, working: WorkingRules): string[] {
  if (configFile !== undefined)
    return isDefaultConfig(basename(configFile)) ? [] : ['--config', argumentOf(configFile)];
  return [argumentOf(working.file), ...(working.export === defaultSettings.export ? [] : ['--export', working.export])];
}

/** Completes the commands in a message: those for a shell, and those for a script of package.json. */
export function withSelection(message: string, selection: readonly string[]): string {
  const suggested = /npx flotilla release(?! --check-folder)|flotilla release(?= &&)/g;
  return message.replaceAll(suggested, (command) => [command, ...selection].join(' '));
}

/** Returns a handler that throws an error again, with complete commands if it is a refusal. */
export function completeRefusal(selection: readonly string[]): (error: unknown) => never {
  return (error) => {
    throw error instanceof Refusal ? new Refusal(withSelection(error.message, selection)) : error;
  };
}
