/**
 * `flotilla/devtools`: tools for inspecting and tracing groups. Simulated and real groups share one trace format, from
 * which a group's state can be reconstructed at any moment.
 */
export { defineInspector, inspect, type InspectedGroup, type RaftInspector } from './inspector.ts';
export { breakableLinks, type LinkBreaker } from './link-breaker.ts';
export { explain, type ExplainedDecision, type Explanation, newestDecisions } from '../trace/explanations.ts';
export {
  type LogPicture,
  lastOf,
  type MemberPicture,
  pathOf,
  type Picture,
  type ProgressPicture,
  termIn,
} from '../trace/picture.ts';
export { eventRecord, formatRecord, parseRecords } from '../trace/records.ts';
export { type BrokenRule, TraceSafety } from '../trace/safety.ts';
export { readTrace } from '../trace/formats/read-trace.ts';
export { loadTraceFiles, maxTraceMegabytes } from '../trace/formats/trace-files.ts';
export type { ReadTrace } from '../trace/formats/replay.ts';
export { flightsOf, Recording } from '../trace/recording.ts';
export type {
  Condition,
  EntryRecord,
  EventRecord,
  FlightRecord,
  LinkRecord,
  MessageRecord,
  OperationRecord,
  TraceRecord,
} from '../trace/records.ts';
export type { NodeId } from '../../src/core/types.ts';
