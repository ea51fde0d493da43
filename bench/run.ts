/** `npm run bench -- NAME`: runs a benchmark, usually next to a baseline that is measured in the same run. */
import {
  commandLine,
  flagOption,
  nameArgument,
  textOption,
  usageError,
  wholeNumber,
  wholeNumbers,
} from '../scripts/shared/command-line.ts';
import { print, progress } from '../scripts/shared/figures.ts';
import { availability } from './availability.ts';
import { capacity } from './capacity.ts';
import { ofTheClass } from './class.ts';
import { commit } from './commit.ts';
import { edge } from './edge.ts';
import { edgeCost } from './edge-cost.ts';
import { failover, failoverCases } from './failover/cases.ts';
import { groups } from './groups.ts';
import { hostingCost } from './hosting-cost.ts';
import { hosting } from './hosting/hosting.ts';
import { idleRooms } from './idle-rooms.ts';
import { manyPages } from './many-pages.ts';
import type { Measure } from './measure.ts';
import { optimistic } from './optimistic.ts';
import { otherSizes } from './other-sizes.ts';
import { outbox } from './outbox.ts';
import { pageCpu } from './page-cpu.ts';
import { pauses } from './pauses.ts';
import { peers } from './peers/peers.ts';
import { server } from './server.ts';
import { serverLoad } from './server-load.ts';
import { snapshots } from './snapshots.ts';
import { startup } from './startup.ts';
import { state } from './state.ts';
import { storage } from './storage.ts';
import { burst, digests, throughput } from './throughput.ts';
import { traces } from './traces.ts';
import { traffic } from './traffic.ts';
import { wan, wanCases } from './wan/cases.ts';

const benchmarks: Readonly<Record<string, readonly [about: string, measure: Measure]>> = {
  commit: ['a command in three browsers; floor: its bytes on two of three disks, without Raft', commit],
  outbox: ['a command with an outbox, from two tabs of a browser; floor: plain IndexedDB', outbox],
  pauses: ['how long others cannot write when the tab of the leader is closed, killed, frozen or hidden', pauses],
  availability: ['a model of how many writes wait for another user, with and without a server', availability],
  storage: ['writes to the log, and loading it, with both backends of Chromium; floor: plain IndexedDB', storage],
  server: [
    'memory and processor time of a server with 100 and 1,000 groups; a command there, floor: over WebRTC',
    server,
  ],
  'server-load': [
    'what rooms of three pages cost a server: joining, idle and per command; floor: y-websocket',
    serverLoad,
  ],
  'idle-rooms': ['what idle rooms cost a server with and without hibernation; floor: y-websocket', idleRooms],
  capacity: [
    'processor time, memory and throughput of a server with busy groups, on a directory and on PostgreSQL',
    capacity,
  ],
  failover: [
    'three servers on PostgreSQL: how long writes pause after a fault, and the latency of a command',
    failover,
  ],
  edge: ['hibernation in workerd: messages of an idle page, floor: while awake; the first commit after waking', edge],
  'edge-cost': ['what Cloudflare bills for each event and for a month; floor: a plain Durable Object', edgeCost],
  'hosting-cost': ['what a visit, an idle tab and a command take from the quotas of a hosting Worker', hostingCost],
  hosting: ['memory of a hosting Worker with 2,000 stored and 50 active groups, and the cost of waking it', hosting],
  wan: ['browsers behind NATs, with delay, loss and limited bandwidth. Needs Linux and root', wan],
  'other-sizes': ['what a page loads of other libraries, which it installs', otherSizes],
  state: [
    'a command on a state of 100 to 10,000 cards, in Node and Chromium; floor: the function of the author',
    state,
  ],
  optimistic: ['the state with 1 to 100 pending commands; floor: the function of the author', optimistic],
  snapshots: ['the longest step in which a page takes or reads a snapshot of 1 to 50 MB', snapshots],
  startup: ['processor time of a page that opens a stored group of 9,000 commands; floor: one of 10', startup],
  groups: ['three hosts with 1 to 100 groups at rest; floor: one group', groups],
  class: ['what the page that leads a class pays for 10 and 30 phones; floor: for none', ofTheClass],
  traces: ['time and memory to check a large trace, in Node and Chromium. Needs Linux', traces],
  'page-cpu': ['CPU time of three pages: resting, awake, and at one command a second; floor: Yjs', pageCpu],
  'many-pages': ['a command among 10 and 30 Chromium pages without a server, and their elections', manyPages],
  traffic: ['messages, synced writes and connections of 3 to 200 browsers, counted in virtual time', traffic],
  throughput: ['processor time of a command in three members; floor: to encode and apply it alone', throughput],
  digests: ['the same with a thousand notes as the state; floor: without the digests of their states', digests],
  burst: ['the same for 100,000 commands at once; floor: in a steady stream', burst],
  peers: ["processor time of a command; floor: hashicorp/raft, and etcd's raft for the core. Needs Go", peers],
};

const list = Object.entries(benchmarks).map(([name, [about]]) => `  ${name.padEnd(12)} ${about}`);
const cases: Readonly<Record<string, Readonly<Record<string, readonly [about: string, ...unknown[]]>>>> = {
  wan: wanCases,
  failover: failoverCases,
};
const caseLists = Object.entries(cases).map(([benchmark, own]) => {
  const lines = Object.entries(own).map(([name, [about]]) => `  ${name.padEnd(15)} ${about}`);
  return `The cases of ${benchmark}, which runs all of them by default:\n${lines.join('\n')}`;
});
const help = `Usage: npm run bench -- NAME [CASE] [--rounds N] [--rooms N] [--sizes N,N] [--seconds N] [--quiet N] [--against FILE] [--json]

${list.join('\n')}

${caseLists.join('\n\n')}

  --rounds N  how often it measures what it measures more than once (each has its own default)
  --rooms N   the number of rooms in server-load, idle-rooms, failover and capacity (default: 100), or hosting (50)
  --sizes N,N the numbers of browsers in traffic (default: 3,10,30,60,200) and many-pages, or the megabytes in traces
  --seconds N how long page-cpu measures each load (default: 60)
  --quiet N   the seconds without a command before page-cpu measures idle pages (default: 70)
  --against FILE  the dist/flotilla.js of another release, which page-cpu measures in the same run
  --json      one line of JSON for each figure, and nothing else on standard output`;

const { name, only, rounds, rooms, sizes, seconds, quiet, against, json } = commandLine(help, {
  name: nameArgument(Object.keys(benchmarks)),
  only: nameArgument(Object.values(cases).flatMap(Object.keys)),
  rounds: wholeNumber(null),
  rooms: wholeNumber(null),
  sizes: wholeNumbers(2),
  seconds: wholeNumber(null),
  quiet: wholeNumber(null, 0),
  against: textOption(null),
  json: flagOption,
});

if (name === null) usageError('which benchmark?');
if (only !== null && cases[name]?.[only] === undefined) usageError(`${only} is not a case of ${name}`);
progress(name);
await benchmarks[name]?.[1](
  (figure) => {
    progress('');
    print(figure, json);
  },
  rounds ?? undefined,
  {
    rooms: rooms ?? undefined,
    only: only ?? undefined,
    sizes: sizes ?? undefined,
    seconds: seconds ?? undefined,
    against: against ?? undefined,
    quietSeconds: quiet ?? undefined,
  },
);
// Open connections would keep the Node process alive.
process.exit();
