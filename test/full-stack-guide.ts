/** Reads the project that docs/server/full-stack.md shows file by file. */
import { readFileSync } from 'node:fs';
import { at } from '../scripts/shared/pages.ts';

export const guide: string = readFileSync(at('docs/server/full-stack.md'), 'utf8');

const blocks = guide.matchAll(/^`(\S+)`\n\n```\w+\n(.*?)^```$/gms);

/** The content of each file, by its path in the project. */
export const files: ReadonlyMap<string, string> = new Map([...blocks].map(([, name = '', code = '']) => [name, code]));
