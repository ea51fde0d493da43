/** Runs the simulated cluster in a worker, so that it does not block rendering. */
import { recordSeed } from '../../toolkit/simulation/recorded-run.ts';
import { searchHarm } from '../../toolkit/simulation/run-search.ts';
import { type ClusterRun, SimulatedCluster } from '../../toolkit/simulation/simulated-cluster.ts';
import type { TraceRecord } from '../../toolkit/trace/records.ts';
import { rehearse } from '../lessons/rehearsal.ts';
import type { Answer, Reply, Request, RunState, SearchState } from './protocol.ts';
import { readFiles } from './read-files.ts';

const nothingWrong: Omit<RunState, 'run'> = {
  refusal: null,
  violation: null,
  harm: null,
  broken: null,
  isLinearizable: true,
  hash: '',
};

let cluster = new SimulatedCluster();
let isLinearizable = true;

function perform(request: Exclude<Request, { readonly kind: 'seed' | 'trace' }>): string | null {
  switch (request.kind) {
    case 'open':
      cluster = SimulatedCluster.play(request.run, request.until);
      isLinearizable = true;
      return null;
    case 'pass':
      cluster.passTo(request.to);
      return null;
    case 'step':
      cluster.step();
      return null;
    case 'act':
      return cluster.act(request.action);
    case 'search':
      search = searchHarm(request.broken, request.seed, mostRuns);
      found = { runs: 0, found: null, isOver: false };
      searchOn();
      return null;
    case 'search-on':
      searchOn();
      return null;
    case 'rehearse':
      return null;
  }
}

const mostRuns = 400;
/** Milliseconds of work between two answers, so that a search can be seen, and given up. */
const searchMs = 100;

let search: ReturnType<typeof searchHarm> | null = null;
let found: SearchState = { runs: 0, found: null, isOver: true };

function searchOn(): void {
  const end = performance.now() + searchMs;
  while (search !== null && performance.now() < end) {
    const { done = false, value } = search.next();
    if (!done) {
      found = { ...(value as Omit<SearchState, 'isOver'>), isOver: false };
      continue;
    }
    search = null;
    found = { ...found, isOver: true };
  }
}

let run: ClusterRun = cluster.run;

async function answer(request: Request): Promise<Answer> {
  const rest = { search: null, rehearsal: null };
  if (request.kind === 'seed') {
    // It is played with drawn faults, and cannot go on differently.
    const { records, simulatedMs: now, violation } = recordSeed(request.seed);
    send(records);
    const isWrong = violation?.invariant === 'S16';
    return { ...rest, now, state: { ...nothingWrong, run, violation, isLinearizable: !isWrong } };
  }
  if (request.kind === 'trace') {
    const { records, broken } = await readFiles(request.files);
    send(records);
    return { ...rest, now: records.at(-1)?.at ?? 0, state: { ...nothingWrong, run, broken } };
  }
  const refusal = perform(request);
  const records = cluster.take();
  send(records);
  const { now, violation, harm, hash } = cluster;
  if (request.kind !== 'pass' && request.kind !== 'step') run = cluster.run;
  // Only an answer can change the verdict.
  if (records.some(({ name }) => name === 'Operation')) isLinearizable = cluster.judge().verdict !== 'violated';
  return {
    now,
    state: { ...nothingWrong, run, refusal, violation, harm, isLinearizable, hash },
    search: request.kind.startsWith('search') ? found : null,
    rehearsal: request.kind === 'rehearse' ? rehearse(request.lesson) : null,
  };
}

/** The page takes in so many records at once, and draws in between. */
const recordsInPart = 2000;

function send(records: readonly TraceRecord[]): void {
  for (let sent = 0; sent < records.length; sent += recordsInPart) {
    const left = Math.max(0, records.length - sent - recordsInPart);
    postMessage({ records: records.slice(sent, sent + recordsInPart), left } satisfies Reply);
  }
}

addEventListener('message', ({ data }: MessageEvent<Request>) => {
  answer(data).then(
    (given) => {
      postMessage({ answer: given } satisfies Reply);
    },
    (error: unknown) => {
      postMessage({ problem: error instanceof Error ? error.message : String(error) } satisfies Reply);
    },
  );
});
