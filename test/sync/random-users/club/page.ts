/** What the club's pages use of the library. The previous release has the same exports. */
export {
  createGroup,
  defineMachine,
  formDraft,
  openInApp,
  personalLinks,
  personalLinkStatus,
  signOut,
  trackSync,
} from '../../../../src/index.ts';
