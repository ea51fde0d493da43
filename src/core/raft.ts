export { Raft, type RaftInit } from './raft-core.ts';
