/**
 * `npx tsx scripts/wire-format.ts`: writes the frames in docs/internals/wire-format.md anew, after a change of the
 * format that is meant. Look at the difference before it is committed: other versions will not understand it.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { renewed } from '../test/transport/wire/wire-page.ts';

const page = new URL('../docs/internals/wire-format.md', import.meta.url);
writeFileSync(page, renewed(readFileSync(page, 'utf8')));
