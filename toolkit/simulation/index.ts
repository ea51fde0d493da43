/**
 * `flotilla/simulation`: deterministic simulation testing. Runs your state machine in a simulated group with injected
 * faults, reproducibly from a seed. docs/internals/simulation.md describes it and lists the checked invariants.
 */
export type { ApplyContext, MachineDefinition } from '../../src/machine/machine.ts';
export { type Applied, defineMachine } from '../../src/machine/reducer.ts';
export type { Random } from '../../src/core/random.ts';
export {
  allFaultKinds,
  type FaultCategory,
  type FaultKind,
  type FaultKindInfo,
  faultKinds,
} from './faults/fault-kinds.ts';
export {
  type ClusterAction,
  type ClusterActionKind,
  type ClusterSetup,
  defaultClusterSetup,
  readAction,
  readSetup,
} from './cluster-actions.ts';
export { type HarmfulRun, searchHarm, type SearchProgress } from './run-search.ts';
export { type ClusterRun, SimulatedCluster } from './simulated-cluster.ts';
export { type SimulatedClients, simulate, type SimulateOptions, type SimulationReport } from './simulate.ts';
export type { FaultCounts } from './faults/faults.ts';
export { type Probe, type ProbeCounts, probes } from './checkers/probes.ts';
export { recordSeed, type RecordedRun } from './recorded-run.ts';
export type { RunReport } from './run.ts';
export type { Violation } from './checkers/violation.ts';
