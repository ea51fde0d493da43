/** What the pages use of the library. The releases have the same exports. */
export { createGroup, defineMachine, joinGroup, openRoom, trackSync } from '../../../../src/index.ts';
