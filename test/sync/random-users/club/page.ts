/** What the club's pages use of the library. The releases since 1.0.0-rc.1 have the same exports. */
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
