/** What the pages of the stories about `watchGroups` use of the library. */
export {
  createGroup,
  defineMachine,
  forgetGroup,
  joinGroup,
  listGroups,
  listOpenGroups,
  openInApp,
  openRoom,
  signOut,
  trackSync,
  watchGroups,
} from '../../../../src/index.ts';
