/**
 * `<raft-inspector>`: a custom element that shows a group's state, its newest commands and its Raft state in this tab.
 * It needs no framework or stylesheet.
 */
import { version } from '../../signaling-server/version.ts';
import type { Decision } from '../../src/core/safety-rules.ts';
import type { TraceEvent } from '../../src/core/trace.ts';
import type { NodeId } from '../../src/core/types.ts';
import { newestDecisions } from '../trace/explanations.ts';
import { lastOf, type MemberPicture } from '../trace/picture.ts';
import { Recording } from '../trace/recording.ts';
import { eventRecord } from '../trace/records.ts';
import type { AnyGroup } from './earlier-commands.ts';
import { element, parent } from './elements.ts';
import { StatePanel } from './state-panel.ts';
import { textOf } from './value-text.ts';

/** The subset of `Group` that the inspector needs. It shows the state and the commands only for a real `Group`. */
export interface InspectedGroup {
  readonly id: string;
  readonly memberId: NodeId;
  on(event: 'trace', listener: (event: TraceEvent) => void): () => void;
  log(count: number): readonly { readonly index: number; readonly term: number; readonly command: unknown }[];
  status(): {
    readonly member: {
      readonly members: readonly {
        readonly id: NodeId;
        readonly kind: string;
        readonly connected: boolean;
        readonly isSelf: boolean;
      }[];
    };
  };
}

/** `HTMLElement` if DOM types are available, so that server-side rendering code can also import this entry point. */
type PageElement = typeof globalThis extends { HTMLElement: { prototype: infer Element } } ? Element : object;

/** The `<raft-inspector>` element, which displays the live status of a group. */
export interface RaftInspector extends PageElement {
  /** The group to display; null for none. */
  group: InspectedGroup | null;
}

const shownEntries = 12;
const shownDecisions = 6;
/** The number of trace records after which the recording restarts. Only the newest records are displayed. */
const mostRecords = 5000;
/** The shortest time between two draws, in milliseconds. */
const drawIntervalMs = 100;
/** After a slow draw, the next one waits for this many times its duration. */
const pauseFactor = 10;
/** Rules that are evaluated on every heartbeat. Their decisions are not displayed. */
const routine: ReadonlySet<string> = new Set([
  'isLeaderOfTerm',
  'heartbeatCommit',
  'holdsWhatWasCommitted',
  'applicable',
]);

const style = `
:host { display: block; font: 13px/1.45 system-ui, sans-serif; color: CanvasText; background: Canvas; color-scheme: light dark;
  border: 1px solid color-mix(in srgb, CanvasText 25%, Canvas); border-radius: 8px; padding: 10px 12px; max-width: 34rem; }
h2 { font-size: 14px; margin: 0 0 4px; }
h3 { font-size: 12px; margin: 10px 0 2px; }
dl { display: flex; flex-wrap: wrap; gap: 2px 14px; margin: 0; }
dt, dd { display: inline; margin: 0; }
dt::after { content: ' '; }
dd { font-weight: 600; }
ol, ul { margin: 0; padding: 0; list-style: none; }
.log li { display: inline-block; margin: 0 3px 3px 0; padding: 0 6px; border-radius: 4px; max-width: 12rem; overflow: hidden;
  text-overflow: ellipsis; white-space: nowrap; background: color-mix(in srgb, CanvasText 12%, Canvas); }
.log .open { outline: 1px dashed CanvasText; background: none; }
.away { opacity: 0.55; }
cite { opacity: 0.7; font-style: normal; }
.heading { display: flex; justify-content: space-between; align-items: baseline; }
.heading label { font-size: 12px; }
.heading input { margin: 0 4px 0 0; vertical-align: -2px; }
.scroll { max-height: 18rem; overflow: auto; overflow-wrap: anywhere; }
.tree, .code { font: 12px/1.5 ui-monospace, monospace; white-space: pre-wrap; }
.tree li { padding-left: 1.2em; }
.tree summary { margin-left: -1.2em; list-style: none; white-space: pre; overflow: hidden; text-overflow: ellipsis; }
.tree summary::before { content: '▸' / ''; display: inline-block; width: 1.2em; }
.tree [open] > summary::before { content: '▾' / ''; }
summary { cursor: pointer; }
:focus-visible { outline: 2px solid light-dark(#0550ae, #79c0ff); outline-offset: -2px; }
.key, .author { color: light-dark(#0550ae, #79c0ff); }
.pager { margin: 2px 0; font-family: system-ui, sans-serif; }
.pager button { font: inherit; margin-right: 4px; min-height: 24px; }
.commands > li { padding: 4px 0; border-top: 1px solid color-mix(in srgb, CanvasText 12%, Canvas); }
.added { color: light-dark(#116329, #7ee787); }
.removed { color: light-dark(#a40e26, #ffa198); }
.note { margin: 0; opacity: 0.7; }`;

function facts(values: Readonly<Record<string, string | number>>): HTMLElement {
  const made = element('dl', '');
  for (const [name, value] of Object.entries(values)) {
    const pair = element('div', '');
    pair.append(element('dt', name), element('dd', String(value)));
    made.append(pair);
  }
  return made;
}

const short = (id: NodeId | null): string => (id === null ? 'none' : id.slice(0, 6));

/** Creates the element class lazily, because `HTMLElement` does not exist during server-side rendering. */
function inspectorClass(): CustomElementConstructor {
  return class extends HTMLElement implements RaftInspector {
    #group: InspectedGroup | null = null;
    #recording = new Recording();
    #stop: (() => void) | null = null;
    #panel: StatePanel | null = null;
    #timer: ReturnType<typeof setTimeout> | null = null;
    #delayMs = drawIntervalMs;
    readonly #root = this.attachShadow({ mode: 'open' });
    /** The parts above and below the panel. They contain nothing that takes the focus, so each draw replaces them. */
    readonly #summary = element('div');
    readonly #details = element('div');

    get group(): InspectedGroup | null {
      return this.#group;
    }

    set group(group: InspectedGroup | null) {
      this.#group = group;
      if (this.isConnected) this.connectedCallback();
    }

    connectedCallback(): void {
      this.disconnectedCallback();
      const group = this.#group;
      this.#record();
      if (group !== null && 'control' in group) this.#panel = new StatePanel(group as AnyGroup, () => this.#drawSoon());
      const panel = this.#panel === null ? [] : [this.#panel.element];
      this.#root.replaceChildren(element('style', style), this.#summary, ...panel, this.#details);
      this.#draw();
    }

    disconnectedCallback(): void {
      this.#stop?.();
      this.#stop = null;
      this.#panel?.close();
      this.#panel = null;
      if (this.#timer !== null) clearTimeout(this.#timer);
      this.#timer = null;
    }

    /** Starts a new recording. A new trace listener first receives the whole Raft state. */
    #record(): void {
      this.#stop?.();
      this.#recording = new Recording();
      this.#stop =
        this.#group?.on('trace', (event) => {
          const record = eventRecord(event, performance.now());
          this.#recording.add([record], record.at);
          this.#drawSoon();
        }) ?? null;
    }

    /** Uses a timer, because a hidden tab gets no animation frames and its records would pile up. */
    #drawSoon(): void {
      this.#timer ??= setTimeout(() => {
        const start = performance.now();
        try {
          if (this.#recording.records.length > mostRecords) this.#record();
          this.#draw();
        } finally {
          this.#timer = null;
          this.#delayMs = Math.max(drawIntervalMs, pauseFactor * (performance.now() - start));
        }
      }, this.#delayMs);
    }

    #draw(): void {
      const group = this.#group;
      const member =
        group === null ? undefined : this.#recording.pictureAt(Number.POSITIVE_INFINITY).members.get(group.memberId);
      const parts =
        group === null || member === undefined ? [element('p', 'No group yet.')] : this.#parts(group, member);
      this.#summary.replaceChildren(...parts.slice(0, 2));
      this.#details.replaceChildren(...parts.slice(2));
      this.#panel?.draw();
    }

    /** Returns the two elements of the summary, followed by the details. */
    #parts(group: InspectedGroup, member: MemberPicture): HTMLElement[] {
      const { role, term, vote, leader, commit, applied, durable, log, progress } = member;
      const { members } = group.status().member;
      const entries = group.log(shownEntries).map(({ index, term: of, command }) => {
        // The trace labels the library's own entries.
        const traced = log.entries[index - log.start.index - 1];
        const label = traced?.kind === 'command' ? traced.text : undefined;
        const text = command === null ? label : textOf(command, 40);
        return element('li', `${index} · ${of}${text === undefined ? '' : ` ${text}`}`, index > commit ? 'open' : '');
      });
      const others = members.map(({ id, kind, connected, isSelf }) => {
        const known = progress.get(id);
        const match = known === undefined || isSelf ? '' : `, match index ${known.match}`;
        return element('li', `${short(id)} ${kind}${isSelf ? ', this tab' : ''}${match}`, connected ? '' : 'away');
      });
      return [
        element('h2', `${role}, term ${term}`),
        facts({
          leader: short(leader),
          vote: short(vote),
          'last index': lastOf(log),
          'on disk': durable,
          committed: commit,
          applied,
          Flotilla: version,
        }),
        element('h3', 'Log'),
        parent('ol', 'log', entries),
        element('h3', 'Members'),
        parent('ul', '', others),
        element('h3', 'Why?'),
        parent('ol', '', this.#decisions()),
      ];
    }

    #decisions(): HTMLElement[] {
      const isNews = ({ decision }: { readonly decision: Decision }): boolean => !routine.has(decision.rule);
      return newestDecisions(this.#recording.records, shownDecisions, isNews).map(({ sentence, source, term }) => {
        const line = element('li', '');
        line.append(`Decided in term ${term}: `, element('span', sentence), ' ', element('cite', source));
        return line;
      });
    }
  };
}

/** Creates an inspector element for a group, for example `document.body.append(inspect(group))`. */
export function inspect(group: InspectedGroup): RaftInspector {
  if (customElements.get('raft-inspector') === undefined) customElements.define('raft-inspector', inspectorClass());
  const inspector = document.createElement('raft-inspector') as RaftInspector;
  inspector.group = group;
  return inspector;
}
