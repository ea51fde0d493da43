/** Runs the code of docs/server/moving.md. */
import { readFileSync } from 'node:fs';
import { compileFunction } from 'node:vm';

const guide = readFileSync('docs/server/moving.md', 'utf8');
const [, code] = /## Remove the server from its groups.*?```ts\n(.*?)```/s.exec(guide) ?? [];
if (code === undefined) throw new Error('the guide has no code that removes the server');

/** Starts to remove a group's server. */
export const removeServer = compileFunction(code, ['group']) as (group: object) => void;
