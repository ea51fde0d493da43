/**
 * All benchmarks, for `run.ts`. Each is the source of a figure in the documentation. A name of two words is a case,
 * and its first word alone runs all such cases. Only the selected benchmark is loaded, because some take seconds to
 * load, or install programs.
 */
import { missingRequirements } from '../scripts/shared/wan/requirements.ts';
import type { Measure } from './measure.ts';
import { missingForFirstLoad, missingGo, missingPostgres, missingRegistry, missingWorkerd } from './requirements.ts';

export interface Benchmark {
  /** What it measures, for `--help`. */
  readonly about: string;
  /** Returns what this machine lacks to run it, or null. */
  readonly missing?: () => string | null;
  readonly load: () => Promise<Measure>;
}

export const benchmarks: Readonly<Record<string, Benchmark>> = {
  commit: {
    about: 'Commit latency and throughput in three browsers. Baseline: a quorum write without Raft',
    load: async () => (await import('./commit.ts')).commit,
  },
  pauses: {
    about: "Failover time when the leader's tab is closed, killed, frozen or hidden. Baseline: no fault",
    load: async () => (await import('./pauses.ts')).pauses,
  },
  'many-pages': {
    about: 'Commit latency and elections among 10 and 30 pages without a server',
    load: async () => (await import('./many-pages.ts')).manyPages,
  },
  'page-cpu': {
    about: 'CPU time of three pages: idle, awake, and at one command per second. Baseline: Yjs',
    load: async () => (await import('./page-cpu.ts')).pageCpu,
  },
  class: {
    about: "Load on the teacher's page with 10 and 30 phones. Baseline: no phones",
    load: async () => (await import('./class.ts')).classroom,
  },
  groups: {
    about: 'Traffic and CPU time of three hosts with 1 to 100 idle groups. Baseline: one group',
    load: async () => (await import('./groups.ts')).groups,
  },
  traffic: {
    about: 'Messages, disk writes and connections of 3 to 200 browsers, in virtual time',
    load: async () => (await import('./traffic.ts')).traffic,
  },
  availability: {
    about: 'A model of how many writes wait for another user, with and without a server',
    load: async () => (await import('./availability.ts')).availability,
  },
  storage: {
    about: 'Time to write and to load the log. Baseline: plain IndexedDB',
    load: async () => (await import('./storage.ts')).storage,
  },
  outbox: {
    about: 'Latency of a command with an outbox, from two tabs. Baseline: plain IndexedDB',
    load: async () => (await import('./outbox.ts')).outbox,
  },
  backlog: {
    about: 'CPU time of one more `submit` with 9,500 changes waiting. Baseline: 100 changes',
    load: async () => (await import('./backlog.ts')).backlog,
  },
  'application entry': {
    about:
      "CPU time of a sealed entry in a batch, in the group's time zone and in another. Baseline: the reducer alone",
    load: async () => (await import('./application/entry.ts')).entry,
  },
  'application submit': {
    about: 'CPU time of three pages for one `submit` until it is saved, with its receipt. Baseline: Yjs',
    load: async () => (await import('./application/submit.ts')).submit,
  },
  'application rows': {
    about: 'CPU time of a change with a selector in each of 1,000 rows. Baselines: React, and a plain store',
    load: async () => (await import('./application/rows.ts')).rows,
  },
  'application hooks': {
    about: 'CPU time of each hook in 200 and 2,000 rows, in Vue and Svelte. Baseline: React',
    load: async () => (await import('./application/rows.ts')).hooks,
  },
  startup: {
    about: 'CPU time to open a stored group of 9,000 commands. Baseline: 10 commands',
    load: async () => (await import('./startup.ts')).startup,
  },
  'application opening': {
    about: 'CPU time of a new tab that opens a stored group of 50 cards. Baseline: y-indexeddb',
    load: async () => (await import('./application/opening.ts')).opening,
  },
  'first-load hosted': {
    about: 'First and later visits to the hosted React template on a mobile network. Baseline: y-websocket',
    missing: missingForFirstLoad,
    load: async () => (await import('./first-load/first-load.ts')).hosted,
  },
  'first-load p2p': {
    about: 'The same visits without hosting. Baseline: y-webrtc',
    missing: missingForFirstLoad,
    load: async () => (await import('./first-load/first-load.ts')).peerToPeer,
  },
  'first-load slow-cpu': {
    about: 'A hosted newcomer whose main thread is four times slower. Baseline: y-websocket',
    missing: missingForFirstLoad,
    load: async () => (await import('./first-load/first-load.ts')).slowCpu,
  },
  state: {
    about: 'Time to apply a command to 100 to 10,000 cards. Baseline: the reducer alone',
    load: async () => (await import('./state.ts')).state,
  },
  optimistic: {
    about: 'Time to recompute the state with 1 to 100 pending commands. Baseline: the reducer alone',
    load: async () => (await import('./optimistic.ts')).optimistic,
  },
  'board library': {
    about: "CPU time of joining the starter's board with 50 to 5,000 cards, and of offline changes. Baseline: Yjs",
    load: async () => (await import('./board/library.ts')).boardLibrary,
  },
  'board newcomer': {
    about: 'CPU time of a newcomer to 5,000 cards after 4,200 edits, with and without a server. Baseline: Yjs',
    load: async () => (await import('./board/newcomer.ts')).boardNewcomer,
  },
  'board page': {
    about: "CPU time of the starter's page with 50 to 5,000 cards. Baseline: the smallest board",
    load: async () => (await import('./board/page.ts')).boardPage,
  },
  'board arrivals': {
    about: 'CPU time of a newcomer and a returning user after 900 changes, with each kind of server. Baseline: Yjs',
    missing: missingWorkerd,
    load: async () => (await import('./board/arrivals.ts')).boardArrivals,
  },
  'board page-arrivals': {
    about: "The same after 600 changes, for the starter's whole page. Baseline: its columns on Yjs",
    missing: missingWorkerd,
    load: async () => (await import('./board/page-arrivals.ts')).boardPageArrivals,
  },
  'board history': {
    about: 'CPU time of a command and long tasks with `history`, at 50 to 5,000 cards. Baseline: without it',
    load: async () => (await import('./board/history.ts')).boardHistory,
  },
  snapshots: {
    about: 'Longest blocking step of taking or loading a snapshot of 1 to 50 MB',
    load: async () => (await import('./snapshots.ts')).snapshots,
  },
  throughput: {
    about: 'CPU time per command in three members. Baseline: only encoding and applying it',
    load: async () => (await import('./throughput.ts')).throughput,
  },
  digests: {
    about: 'CPU time per command with divergence detection. Baseline: without it',
    load: async () => (await import('./throughput.ts')).digests,
  },
  burst: {
    about: 'CPU time per command when 100,000 are proposed at once. Baseline: a steady stream',
    load: async () => (await import('./throughput.ts')).burst,
  },
  peers: {
    about: "CPU time per command. Baselines: hashicorp/raft and etcd's raft. Needs Go",
    missing: missingGo,
    load: async () => (await import('./peers/peers.ts')).peers,
  },
  server: {
    about: 'Memory and CPU time of a server with 100 and 1,000 idle groups',
    load: async () => (await import('./server.ts')).server,
  },
  'server-load': {
    about: "A server's cost per joining page and per command. Baseline: y-websocket",
    load: async () => (await import('./server-load.ts')).serverLoad,
  },
  'idle-rooms': {
    about: "A server's CPU time for idle rooms, with and without hibernation. Baseline: y-websocket",
    load: async () => (await import('./idle-rooms.ts')).idleRooms,
  },
  capacity: {
    about: 'Throughput and latency of a server with busy groups, on a directory and on PostgreSQL',
    missing: missingPostgres,
    load: async () => (await import('./capacity.ts')).capacity,
  },
  'failover latency': {
    about: 'Commit latency with three servers on PostgreSQL. Baseline: one server on a directory',
    missing: missingPostgres,
    load: async () => (await import('./failover/cases.ts')).latency,
  },
  'failover sigterm': {
    about: 'Pause of writes when one of those servers shuts down',
    missing: missingPostgres,
    load: async () => (await import('./failover/cases.ts')).sigterm,
  },
  'failover sigkill': {
    about: 'Pause of writes when one of those servers is killed',
    missing: missingPostgres,
    load: async () => (await import('./failover/cases.ts')).sigkill,
  },
  'failover sigstop': {
    about: 'Pause of writes when one of those servers freezes',
    missing: missingPostgres,
    load: async () => (await import('./failover/cases.ts')).sigstop,
  },
  'failover overload': {
    about: 'Pause of writes when a server with 100 busy groups is killed, on idle and on busy cores',
    missing: missingPostgres,
    load: async () => (await import('./failover/cases.ts')).overload,
  },
  edge: {
    about: 'Messages of an idle page in workerd, and the first commit after hibernation',
    missing: missingWorkerd,
    load: async () => (await import('./edge.ts')).edge,
  },
  'edge-cost': {
    about: 'What Cloudflare bills per event and per month. Baseline: a plain Durable Object',
    missing: missingWorkerd,
    load: async () => (await import('./edge-cost.ts')).edgeCost,
  },
  hosting: {
    about: 'Memory and wake-up time of a hosting Worker with 2,000 stored and 50 active groups',
    missing: missingWorkerd,
    load: async () => (await import('./hosting/hosting.ts')).hosting,
  },
  'hosting-crowd': {
    about: 'Memory of a hosting Worker with 200 and 500 groups that write',
    missing: missingWorkerd,
    load: async () => (await import('./hosting/hosting-crowd.ts')).hostingCrowd,
  },
  'hosting-cost': {
    about: "A hosting Worker's use of quotas for a visit, an idle tab, a command and a cursor",
    missing: missingWorkerd,
    load: async () => (await import('./hosting-cost.ts')).hostingCost,
  },
  'wan server-trips': {
    about: 'Round trips to the first state through a server. Baseline: y-websocket',
    missing: missingRequirements,
    load: async () => (await import('./wan/cases.ts')).serverTrips,
  },
  'wan webrtc-trips': {
    about: 'Round trips to the first state over WebRTC. Baseline: y-webrtc',
    missing: missingRequirements,
    load: async () => (await import('./wan/cases.ts')).webrtcTrips,
  },
  'wan command-latency': {
    about: "A follower's latency among two, among three and with a server. Baseline: a plain WebSocket server",
    missing: missingRequirements,
    load: async () => (await import('./wan/cases.ts')).commandLatency,
  },
  'wan network-switch': {
    about: 'Time from a change of network to the next commit. Baseline: four round trips',
    missing: missingRequirements,
    load: async () => (await import('./wan/cases.ts')).networkSwitch,
  },
  'wan large-join': {
    about: 'Joining a state of 5 MB at 2 Mbit/s with 1% loss. Baseline: an HTTPS download',
    missing: missingRequirements,
    load: async () => (await import('./wan/cases.ts')).largeJoin,
  },
  'wan slow-command': {
    about: 'A command of 200 kB at 128 kbit/s. Baseline: an HTTPS upload',
    missing: missingRequirements,
    load: async () => (await import('./wan/cases.ts')).slowCommand,
  },
  traces: {
    about: 'Time and memory to check a large trace, in Node and in Chromium',
    load: async () => (await import('./traces.ts')).traces,
  },
  'other-sizes': {
    about: 'Download sizes of other libraries, which it installs from npm',
    missing: missingRegistry,
    load: async () => (await import('./other-sizes.ts')).otherSizes,
  },
};
