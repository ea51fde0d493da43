/** What the pages of the stories about `watchGroups` use of the library. */
export {
  createGroup,
  defineMachine,
  forgetGroup,
  joinGroup,
  listGroups,
  listOpenGroups,
  openGroup,
  openInApp,
  signOut,
  trackSync,
  watchGroups,
} from '../../../../src/index.ts';
