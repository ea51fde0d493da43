/** Renders one member's boats, and connects the member to the landing page when it runs in a frame there. */
import type { Group, RaftError } from 'flotilla';
import { breakableLinks } from 'flotilla/devtools';
import { frameName, handOver } from '../cluster/member-frame.ts';
import { TraceReporter } from '../cluster/trace-reporter.ts';

/** The boat at each place that is taken. */
export type Boats = Readonly<Record<number, string>>;

export interface Move {
  readonly place: number;
  /** The colour of the boat. */
  readonly boat: string;
}

export type Outcome = 'added' | 'removed' | 'refused' | 'failed';

/** What the landing page can do with a member. */
export interface BoatMember {
  /** The places that have no boat, and for which this member has no pending command. */
  freePlaces(): readonly number[];
  /** Acts like a click on the place. */
  click(place: number): Promise<Outcome>;
  /** Called with the outcome of each click. */
  onOutcome: (outcome: Outcome) => void;
}

type Propose = (move: Move) => Promise<string> & { readonly settled: Promise<string> };

export { frameOptions as options } from '../cluster/member-frame.ts';

const breaker = breakableLinks();
const places = 12;
/** How long a refusal shows. */
const refusalMs = 4000;
const boat = { B: 'orange', C: 'green' }[frameName ?? ''] ?? 'blue';

const find = (selector: string): HTMLElement => {
  const element = document.querySelector<HTMLElement>(selector);
  if (element === null) throw new Error(`the page has no ${selector}`);
  return element;
};

const status = find('output');
const water = find('.water');
const buttons = Array.from({ length: places }, (_, i) => {
  const button = document.createElement('button');
  button.disabled = true;
  button.setAttribute('aria-label', `Place ${i + 1}`);
  button.addEventListener('click', () => void member.click(i + 1));
  water.append(button);
  return button;
});

document.documentElement.dataset.boat = boat;
find('main').setAttribute('aria-label', `Boats of member ${frameName ?? ''}`.trim());
find('.alone').hidden = frameName !== null;

let propose: Propose | null = null;
let clearStatus: ReturnType<typeof setTimeout> | undefined;

const member: BoatMember = {
  freePlaces: () => buttons.flatMap(({ dataset, ariaBusy }, i) => (dataset.boat || ariaBusy ? [] : i + 1)),
  async click(place) {
    const button = buttons[place - 1];
    if (propose === null || button === undefined) return 'failed';
    status.textContent = '';
    button.ariaBusy = 'true';
    const proposed = propose({ place, boat });
    // A command of an isolated member may time out, and still be committed later.
    proposed.catch(() => undefined);
    const outcome = await proposed.settled.then((result) => result as Outcome, showFailure);
    button.ariaBusy = null;
    member.onOutcome(outcome);
    return outcome;
  },
  onOutcome: () => undefined,
};

function showFailure({ code, userMessage }: RaftError): Outcome {
  status.textContent = userMessage;
  clearTimeout(clearStatus);
  clearStatus = setTimeout(() => (status.textContent = ''), refusalMs);
  return code === 'REJECTED' ? 'refused' : 'failed';
}

export function draw(boats: Boats): void {
  for (const [i, button] of buttons.entries()) {
    const there = boats[i + 1];
    button.disabled = false;
    button.dataset.boat = there ?? '';
    button.setAttribute('aria-label', `Place ${i + 1}, ${there === undefined ? 'free' : `${there} boat`}`);
  }
}

export function onClick(listener: Propose): void {
  propose = listener;
}

/** Sends the member's trace to the landing page. */
export function visualize(group: Group<Boats, Move, string>): void {
  if (frameName === null) return;
  const name = { name: frameName, namedAt: 0 };
  new TraceReporter({ group, breaker, name: () => name, print: (move: Move) => `${move.boat} ${move.place}` });
  handOver(group, member);
}

// Also reports a failure to open the group, because `main.ts` awaits it at the top level.
addEventListener('error', ({ error }: ErrorEvent) => {
  status.textContent = (error as Partial<RaftError> | null)?.userMessage ?? String(error);
});
