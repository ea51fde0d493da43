/** `flotilla/devtools`: a panel that shows a group's state, its commands and the decisions of Raft. */
export { inspect, type InspectedGroup, type RaftInspector } from './inspector.ts';
