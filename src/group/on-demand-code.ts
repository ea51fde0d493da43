/** The code behind the methods of a group that most pages never call. A page downloads it at the first such call. */
export { requestChange } from '../member/membership-requests.ts';
/** @internal */
export { iterateHistory } from './history-iterator.ts';
export { OneTabJobs } from './one-tab-jobs.ts';
