/** What the pages use of the library. The previous release has the same exports. */
export { createGroup, defineMachine, formDraft, joinGroup, personalLinks, trackSync } from '../../../src/index.ts';
