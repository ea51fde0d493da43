/** Renders one member's boats, and connects the member to the landing page when it runs in a frame there. */
import type { Group, NodeId, RaftError } from 'flotilla';
import { breakableLinks } from '../../toolkit/devtools/link-breaker.ts';
import { frameName, frameOptions, handOver } from '../cluster/member-frame.ts';
import { TraceReporter } from '../cluster/trace-reporter.ts';
import { explainFailure } from '../shared/start-problem.ts';
import { type Boats, type Move, newMove, printMove } from './boat.ts';
import { Water } from './water.ts';

export type { Boats, Move } from './boat.ts';

/** `withdrawn`: never sent. `failed`: sent before the member closed. `unknown`: sent, and lost track of otherwise. */
type Outcome = 'acknowledged' | 'refused' | 'withdrawn' | 'failed' | 'unknown';
export type Progress = 'pending' | Outcome;

/** What the landing page can do with a member. */
export interface BoatMember {
  readonly group: Group<Boats, Move, string>;
  /** The places that have no boat, and for which this member has no pending command. */
  freePlaces(): readonly number[];
  /** Acts like a click on the place. */
  launch(place: number): Promise<Outcome>;
  /** Drops all messages to and from a peer, or delivers them again. */
  setCut(peer: NodeId, isCut: boolean): void;
  /** Sets the one listener that is called when this member proposes a command, and with its outcome. */
  onProgress(listener: (move: Move, progress: Progress) => void): void;
}

type Propose = (move: Move) => Promise<string> & { readonly settled: Promise<string> };

/** An invited phone is a guest, so that it cannot take a vote away from the landing page. */
export const options: typeof frameOptions & { readonly guest?: boolean } = {
  ...frameOptions,
  ...(new URLSearchParams(location.search).has('guest') && { guest: true }),
};

const breaker = breakableLinks();
/** How long a refusal covers the water. The landing page's journal keeps the explanation. */
const refusalMs = 4000;
/** About 25 days. */
const longestTimerMs = 2 ** 31 - 1;

const find = (selector: string): HTMLElement => {
  const element = document.querySelector<HTMLElement>(selector);
  if (element === null) throw new Error(`the page has no ${selector}`);
  return element;
};

const status = find('output');
const water = new Water(find('.water'), (place) => void launch(place));
const pending = new Set<number>();

find('main').ariaLabel = `Boats of member ${frameName ?? ''}`.trim();
find('.alone').hidden = frameName !== null;

let boats: Boats = {};
let propose: Propose | null = null;
let report: ((move: Move, progress: Progress) => void) | null = null;
let clearStatus: ReturnType<typeof setTimeout> | undefined;

async function launch(place: number): Promise<Outcome> {
  if (propose === null || pending.has(place)) return 'withdrawn';
  const move = newMove(place);
  status.textContent = '';
  pending.add(place);
  water.draw(boats, pending);
  report?.(move, 'pending');
  const proposed = propose(move);
  // A command of an isolated member may time out, and still be committed later.
  proposed.catch(() => undefined);
  const outcome = await proposed.settled.then(
    (): Outcome => 'acknowledged',
    (error: unknown) => showFailure(move, error as RaftError),
  );
  pending.delete(place);
  water.draw(boats, pending);
  report?.(move, outcome);
  return outcome;
}

function showFailure({ place }: Move, { code, outcome, userMessage }: RaftError): Outcome {
  const isRefused = code === 'REJECTED';
  status.textContent = `${isRefused ? 'Refused' : 'Not acknowledged'}: boat ${place}. ${userMessage}`;
  clearTimeout(clearStatus);
  clearStatus = setTimeout(() => (status.textContent = ''), refusalMs);
  if (isRefused) return 'refused';
  if (outcome === 'not-done') return 'withdrawn';
  return code === 'CLOSED' ? 'failed' : 'unknown';
}

export function draw(state: Boats): void {
  boats = state;
  water.draw(boats, pending);
}

export function onClick(listener: Propose): void {
  propose = listener;
}

/** Gives the landing page the member and its trace. A page of its own shows whether it is connected instead. */
export function visualize(group: BoatMember['group']): void {
  if (frameName === null) {
    const showConnection = (): void => {
      find('.waiting').hidden = group.status().member.leader !== null;
    };
    group.on('status', showConnection);
    showConnection();
    return;
  }
  const name = { name: frameName, namedAt: 0 };
  new TraceReporter({ group, breaker, name: () => name, print: printMove });
  const member: BoatMember = {
    group,
    launch,
    freePlaces: () => water.freePlaces,
    setCut(peer, isCut) {
      if (isCut || breaker.isCut(peer)) breaker.cut(peer, isCut ? longestTimerMs : 0);
    },
    onProgress(listener) {
      report = listener;
    },
  };
  handOver(group, member);
}

// Also reports a failure to open the group, because `main.ts` awaits it at the top level.
addEventListener('error', ({ error }: ErrorEvent) => {
  status.textContent = explainFailure(error);
});
