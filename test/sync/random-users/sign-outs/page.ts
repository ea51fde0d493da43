/** What the pages of the sign-out stories use of the library. */
export { createGroup, defineMachine, forgetGroup, joinGroup, signOut } from '../../../../src/index.ts';
