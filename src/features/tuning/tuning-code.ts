/** The code behind `group.snapshot` and the `compression` option. A page loads it on demand. */
export { SnapshotCompression } from './snapshot-compression.ts';
export { takeSnapshot } from './take-snapshot.ts';
