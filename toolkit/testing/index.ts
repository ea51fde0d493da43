/**
 * `flotilla/testing`: in-memory clusters with virtual time and fault injection for unit tests, the simulator for a
 * machine of your own, and acceptance suites for custom storage and link implementations.
 */
export type { Cluster, ClusterMember, Fault } from './cluster.ts';
export { openCluster, type VirtualCluster, type VirtualClusterOptions } from './virtual/virtual-cluster.ts';
export { type Pace, type RegisterCluster, startClients } from './cluster-clients.ts';
export { registers } from '../simulation/clients/register-machine.ts';
export {
  type SimulatedClients,
  simulate,
  type SimulateOptions,
  type SimulationReport,
} from '../simulation/simulate.ts';
export type { FaultKind } from '../simulation/faults/fault-kinds.ts';
export { type ClusterFault, clusterFaults, restore } from './faults.ts';
export { type ChaosReport, runChaos } from './chaos.ts';
export type { ActionChaosOptions, ActionChaosReport } from './machine-chaos/action-chaos.ts';
export type { ActionSource } from './machine-chaos/actors.ts';
export { checkMachineHistory, type MachineVerdict } from './machine-chaos/check-history.ts';
export type { MachineChaosOptions, MachineChaosReport } from './machine-chaos/machine-chaos.ts';
export type { CommandSource } from './machine-chaos/machine-clients.ts';
export type { MachineCall, MachineHistory } from './machine-chaos/machine-history.ts';
export { type NemesisOptions, playNemesis } from './nemesis.ts';
export { runScenario, type Scenario, type ScenarioOptions, type ScenarioReport, scenarios } from './scenarios.ts';
export type { VirtualJoinOptions, VirtualMember, VirtualMemberOptions } from './virtual/virtual-member.ts';
export type { VirtualBackend, VirtualServerOptions } from './virtual/server/server-options.ts';
export type { VirtualServer } from './virtual/server/virtual-server.ts';
export type { Entry, HardState, LogStart, PersistentState, Snapshot } from '../../src/core/types.ts';
export { RaftError } from '../../src/errors.ts';
export { withSeal } from './with-seal.ts';
export type { Seal } from '../../src/machine/environment/seal.ts';
export type { Batch, Durability, SnapshotPart, Storage } from '../../src/storage/storage.ts';
export {
  type AcceptanceCase,
  storageAcceptance,
  type StorageFault,
  type StorageHarness,
} from './storage-acceptance.ts';
export { channelHarness, keyValueHarness } from './adapter-harnesses.ts';
export { linkAcceptance, type LinkHarness } from './link-acceptance.ts';
export type {
  ChannelBinding,
  Lane,
  Link,
  LinkEnd,
  LinkListener,
  LinkPath,
  LinkProgress,
  LinkStatistics,
} from '../../src/transport/link.ts';
