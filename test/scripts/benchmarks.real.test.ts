/**
 * Runs every benchmark at its smallest size, one at a time, and checks that it reports its figures. Their values depend
 * on the machine, and are not checked.
 */
import { execFile, execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import type { Figure } from '../../scripts/shared/figures.ts';

const command = ['--expose-gc', 'bench/run.ts'];
const benchmarks = execFileSync(process.execPath, [...command, '--list'], { encoding: 'utf8' })
  .trim()
  .split('\n');

/** The command's exit status if this machine cannot run a benchmark. */
const unavailable = 3;

const billed = '{requests,messages,rowsWritten,rowsRead,seconds}';
const visits = '{paint,creator,newcomer,return,deployed,offline}{,.best}';
const boardActions = '{leave,open,keystroke,remote-edit,remote-cursor,remote-move,offline-change}';

/** The names of each benchmark's figures. Braces expand as in a shell, and a final `/floor` stands for a baseline. */
const expected: Readonly<Record<string, readonly string[]>> = {
  commit: ['commit.{leader,follower}.{p50,p99,throughput}/floor'],
  pauses: ['pauses.3.{closed,killed,frozen,hidden}.{p50,max}/floor'],
  'many-pages': ['many-pages.2.{commit,commit.longest,elections}'],
  'page-cpu': ['page-cpu.{idle,busy,awake}/floor'],
  class: ['class.1.{load,memory}/floor', 'class.1.{shown,sent,received}'],
  groups: ['groups.1.{frames,bytes,load}/floor'],
  traffic: [
    'traffic.3.{arrival,arrival.page,command,idle.soon,idle.later}',
    'traffic.3.writes.{leader,follower}',
    'traffic.3.writes.{250ms,1000ms,2000ms,5000ms,rest}.{synced,relaxed}',
    'traffic.3.server.{links,links.page,command}',
  ],
  availability: [
    'availability.{phones,online-20,online-50,online-80}.{blocked,paused}',
    'availability.meetings-{5,8}.min-voters-{none,3,5}',
  ],
  storage: ['storage.flush.{1,16,256}.{p50,p99}{,.sqlite}/floor', 'storage.load.100{,.sqlite}/floor'],
  outbox: ['outbox.{first-tab,other-tab}.{strict,relaxed}/floor'],
  backlog: ['backlog.submit/floor'],
  'application entry': ['application.entry.{own-zone,other-zone}/floor'],
  'application submit': ['application.submit.{one-writer,in-turns}/floor'],
  'application rows': [
    'application.10.plain.{mount,edit,unmount}.{react,vue/floor,svelte/floor}',
    'application.10.state.{mount,submit,unmount}.{react,vue/floor,svelte/floor}',
  ],
  'application hooks': [
    'application.10.{state,predictions,presence,connection,users,status}.{mount,unmount}.{react,vue/floor,svelte/floor}',
    'application.10.{state.undo,presence.visit}.{react,vue/floor,svelte/floor}',
    'application.10.{state,predictions,connection,users,status}.submit.{react,vue/floor,svelte/floor}',
  ],
  startup: ['startup.{plain,signed}/floor'],
  'application opening': ['opening.5.{call,load}/floor'],
  'first-load hosted': [`first-load.hosted.${visits}/floor`, 'first-load.hosted.{newcomer,deployed}.size/floor'],
  'first-load p2p': [`first-load.p2p.${visits}/floor`, 'first-load.p2p.{newcomer,deployed}.size/floor'],
  'first-load slow-cpu': ['first-load.slow-cpu.newcomer{,.best}/floor'],
  state: [
    'state{,.chromium}.object.{100,1000,10000,1000.grown}/floor',
    'state{,.chromium}.table.{100,1000,10000}',
    'state{,.chromium}.bytes.{none,16,1MiB,array.10000,table.10000}',
  ],
  optimistic: ['optimistic.{1,10,100}/floor'],
  'board library': ['board.{2,4}.{newcomer.log/floor,newcomer.snapshot/floor,optimistic-read,offline-change/floor}'],
  'board newcomer': ['board.4.edited.{peer-to-peer,serve}/floor'],
  'board page': [`board.2.page.${boardActions}`, `board.4.page.${boardActions}/floor`],
  'board arrivals': ['board.{2,4}.{worker,serve-compacting,serve}.{return,newcomer}{/floor,.replayed}'],
  'board page-arrivals': ['board.{2,4}.page.{return,newcomer}/floor'],
  'board history': [
    'board.{2,4}.history.{command/floor,command-and-keep/floor,keep}',
    'board.{2,4}.history.{long-tasks,long-tasks.without,keep.longest-task,read.longest-task}',
  ],
  snapshots: ['snapshot.{taken,restored}.1'],
  throughput: ['throughput.{object,bytes}/floor'],
  digests: ['digests.1000/floor'],
  burst: ['burst.1000/floor'],
  peers: ['peers.{wire-to-hashicorp,member-to-hashicorp,core-to-etcd}/floor'],
  server: ['server.{0,1}.{memory,load}'],
  'server-load': ['server-load.{command.frames,command.cpu,join.cpu}/floor', 'server-load.command.syncs'],
  'idle-rooms': ['idle-rooms.{awake,hibernating}.{cpu/floor,commit,commit.max}'],
  capacity: [
    'capacity.{directory,postgres}.{busy-1,saturated}.{server.load,memory,commands,latency.median,latency.p99}',
    'capacity.postgres.{busy-1,saturated}.database.load',
  ],
  'failover latency': ['failover.latency.{directory,owner/floor,forwarded/floor}'],
  'failover sigterm': ['failover.sigterm.first{,.max}'],
  'failover sigkill': ['failover.sigkill.first{,.max}'],
  'failover sigstop': ['failover.sigstop.first{,.max}'],
  'failover overload': ['failover.overload-{quiet,busy}{,.max,.servers.cpu,.dials/floor}'],
  edge: ['edge.{idle-messages/floor,first-commit,first-commit-longest,on-all-pages}'],
  'edge-cost': [
    `edge-cost.{plain,steady,relayed-presence,command,idle}.${billed}`,
    `edge-cost.{create,open,join,waking-command,failed-retry}.${billed}`,
    'edge-cost.{create,open,join,waking-command,failed-retry}.cpu',
    'edge-cost.month/floor',
  ],
  hosting: [
    'hosting.stored',
    'hosting.{no-page,short,longest-log,largest-state}.{live,waking.time,waking.read,waking.written}',
    'hosting.{short,longest-log,largest-state}.peak',
  ],
  'hosting-crowd': ['hosting-crowd.2.{admitted,live,peak}'],
  'hosting-cost': [
    `hosting-cost.{visit,command,command-and-upload,idle-minute}.${billed}`,
    `hosting-cost.cursor-minute.{2,10}-tabs.${billed}`,
  ],
  'wan server-trips': ['wan.first-state.server/floor'],
  'wan webrtc-trips': ['wan.first-state.webrtc/floor'],
  'wan command-latency': ['wan.command.{two,three}.80ms.voter/floor', 'wan.command.server.80ms.{voter,learner}/floor'],
  'wan network-switch': ['wan.network-switch/floor'],
  'wan large-join': ['wan.large-join.{server,webrtc}.{time,bytes}/floor'],
  'wan slow-command': ['wan.slow-command.{time,sent,received}/floor'],
  traces: ['0.01 MB, {terms only,short logs,growing logs}, {Node,Chromium}: {time,memory}'],
  'other-sizes': ['other-sizes.partykit'],
};

function expand(pattern: string): string[] {
  const [braces, choices = ''] = /\{([^}]*)\}/.exec(pattern) ?? [];
  if (braces === undefined) return [pattern];
  return choices.split(',').flatMap((choice) => expand(pattern.replace(braces, choice)));
}

interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function runSmallest(benchmark: string, signal: AbortSignal): Promise<Outcome> {
  const args = [...command, ...benchmark.split(' '), '--smallest', '--json'];
  return new Promise((resolve) => {
    const child = execFile(process.execPath, args, { signal }, (_, stdout, stderr) => {
      resolve({ status: child.exitCode, stdout, stderr });
    });
  });
}

test('the figures of every benchmark are listed here', () => {
  expect(Object.keys(expected)).toEqual(benchmarks);
});

// A benchmark that stalls fails by itself before this timeout, and prints the cause.
test.for(benchmarks)('%s reports its figures', { timeout: 600_000 }, async (benchmark, { signal, skip }) => {
  const { status, stdout, stderr } = await runSmallest(benchmark, signal);
  if (status === unavailable) skip(stderr.trim());
  expect(status, stderr).toBe(0);
  const lines = stdout.trim().split('\n');
  const figures = lines.map((line) => JSON.parse(line) as Figure);
  const names = figures.map(({ name, floor }) => (floor === undefined ? name : `${name}/floor`));
  expect(names.toSorted()).toEqual(expected[benchmark]?.flatMap(expand).toSorted());
  const isValid = ({ value, floor = 0, n }: Figure): boolean => [value, floor].every(Number.isFinite) && n > 0;
  expect(figures.filter((figure) => !isValid(figure))).toEqual([]);
});
