/**
 * `flotilla/playwright`: end-to-end tests of groups in real browser tabs. A test opens members, partitions the network,
 * freezes or kills pages, and then asserts that the members converge.
 */
export { expect } from './expect.ts';
export {
  test,
  type ClusterFixtures,
  type ClusterWorkerFixtures,
  type OpenCluster,
  type OpenedCluster,
  type ServerLed,
} from './fixtures.ts';
export type { TabCluster } from './cluster.ts';
export type { ClusterOptions, Enter, JoinOptions, LoadOptions, PageAddress } from './options.ts';
export type { GroupSelector } from './page-groups.ts';
export type { TabMember } from './member.ts';
export type { ServeOptions, ServerCommand, ServerOption } from './server-options.ts';
export type { TabServer } from './tab-server.ts';
export type { Cluster, ClusterMember, ClusterServer, Fault } from '../testing/cluster.ts';
