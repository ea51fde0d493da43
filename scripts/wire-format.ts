/**
 * `node scripts/wire-format.ts`: regenerates the kind numbers and test vectors in docs/internals/wire-format.md
 * after an intended format change. Review the diff before you commit it: released versions must still decode it.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { regenerated } from '../test/transport/wire/wire-page.ts';

const page = new URL('../docs/internals/wire-format.md', import.meta.url);
writeFileSync(page, regenerated(readFileSync(page, 'utf8')));
