/**
 * `<raft-inspector>`: a custom element that shows a group's Raft state in this tab. It needs no framework or
 * stylesheet.
 */
import { version } from '../../signaling-server/version.ts';
import type { Decision } from '../../src/core/safety-rules.ts';
import type { TraceEvent } from '../../src/core/trace.ts';
import type { NodeId } from '../../src/core/types.ts';
import { newestDecisions } from '../trace/explanations.ts';
import { lastOf, type MemberPicture } from '../trace/picture.ts';
import { Recording } from '../trace/recording.ts';
import { eventRecord } from '../trace/records.ts';

/** The subset of `Group` that the inspector uses. */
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
cite { opacity: 0.7; font-style: normal; }`;

/** Creates an element. `text` is set as text, never as HTML, because commands and names come from other members. */
function element(name: string, text: string, className = ''): HTMLElement {
  const made = document.createElement(name);
  made.textContent = text;
  made.className = className;
  return made;
}

function list(name: 'ol' | 'ul', className: string, items: readonly HTMLElement[]): HTMLElement {
  const made = element(name, '', className);
  made.append(...items);
  return made;
}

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
    #isDue = false;
    readonly #root = this.attachShadow({ mode: 'open' });

    get group(): InspectedGroup | null {
      return this.#group;
    }

    set group(group: InspectedGroup | null) {
      this.#group = group;
      if (this.isConnected) this.connectedCallback();
    }

    connectedCallback(): void {
      this.disconnectedCallback();
      this.#recording = new Recording();
      const group = this.#group;
      if (group !== null) {
        this.#stop = group.on('trace', (event) => {
          const record = eventRecord(event, performance.now());
          this.#recording.add([record], record.at);
          this.#drawSoon();
        });
      }
      this.#draw();
    }

    disconnectedCallback(): void {
      this.#stop?.();
      this.#stop = null;
    }

    #drawSoon(): void {
      if (this.#isDue) return;
      this.#isDue = true;
      requestAnimationFrame(() => {
        this.#isDue = false;
        // Resubscribe to discard old records. A new trace listener first receives the whole state.
        if (this.#recording.records.length > mostRecords) this.connectedCallback();
        else this.#draw();
      });
    }

    #draw(): void {
      const group = this.#group;
      const member =
        group === null ? undefined : this.#recording.pictureAt(Number.POSITIVE_INFINITY).members.get(group.memberId);
      const parts =
        group === null || member === undefined ? [element('p', 'No group yet.')] : this.#parts(group, member);
      this.#root.replaceChildren(element('style', style), ...parts);
    }

    #parts(group: InspectedGroup, member: MemberPicture): HTMLElement[] {
      const { role, term, vote, leader, commit, applied, durable, log, progress } = member;
      const { members } = group.status().member;
      const entries = group
        .log(shownEntries)
        .map(({ index, term: of, command }) =>
          element(
            'li',
            `${index} · ${of}${command === null ? '' : ` ${JSON.stringify(command)}`}`,
            index > commit ? 'open' : '',
          ),
        );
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
        list('ol', 'log', entries),
        element('h3', 'Members'),
        list('ul', '', others),
        element('h3', 'Why?'),
        list('ol', '', this.#decisions()),
      ];
    }

    #decisions(): HTMLElement[] {
      const isNews = ({ decision }: { readonly decision: Decision }): boolean => !routine.has(decision.rule);
      return newestDecisions(this.#recording.records, shownDecisions, isNews).map(({ sentence, source }) => {
        const line = element('li', '');
        line.append(element('span', sentence), ' ', element('cite', source));
        return line;
      });
    }
  };
}

/** Registers the `<raft-inspector>` custom element, unless it is already registered. Set its `group` to use it. */
export function defineInspector(): void {
  if (customElements.get('raft-inspector') === undefined) customElements.define('raft-inspector', inspectorClass());
}

/** Creates an inspector element for a group, for example `document.body.append(inspect(group))`. */
export function inspect(group: InspectedGroup): RaftInspector {
  defineInspector();
  const inspector = document.createElement('raft-inspector') as RaftInspector;
  inspector.group = group;
  return inspector;
}
