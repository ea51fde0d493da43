/** The script of a page. Each tab evaluates it again, and so has its own instance of the library. */
export {
  explainFailure,
  forgetGroup,
  forgetUnusedGroups,
  openGroup,
  openRoom,
  signOut,
  trackSync,
} from '../../../src/index.ts';
export { haltingList, list } from './list.ts';
