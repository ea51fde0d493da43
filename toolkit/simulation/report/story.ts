/** Summarizes a run as a short, readable timeline: faults, elections, commits, membership changes and the violation. */
import type { TraceEvent } from '../../../src/core/trace.ts';
import { violationText, type Violation } from '../checkers/violation.ts';

interface Line {
  readonly at: number;
  text: string;
  readonly isFault: boolean;
}

export class Story {
  readonly #lines: Line[] = [];
  #now = 0;
  /** The most recent line if it reports commits, so that further commits by the same leader can extend it. */
  #commits: { readonly node: string; readonly from: number; readonly line: Line } | null = null;
  /** The line about followers that commit before their leader (R28), until anything else happens. */
  #earlyCommits: Line | null = null;
  #committed = 0;
  #offered = 0;
  #configuration = -1;

  readonly narrator = (at: number, text: string): void => {
    this.#now = at;
    this.#add(text, text.startsWith('fault '));
  };

  readonly listener = (event: TraceEvent, at: number): void => {
    this.#now = at;
    this.#record(event);
  };

  #add(text: string, isFault = false): Line {
    const line = { at: this.#now, text, isFault };
    this.#lines.push(line);
    this.#commits = null;
    this.#earlyCommits = null;
    return line;
  }

  #record(event: TraceEvent): void {
    const { node, state } = event;
    switch (event.name) {
      case 'BecomeCandidate':
        this.#add(`${node} campaigns for term ${state.term}, with a log up to ${event.last}`);
        break;
      case 'BecomeLeader':
        this.#add(`${node} leads term ${state.term}, with a log up to ${event.last} and commit ${state.commit}`);
        break;
      case 'ReceiveAppendEntries':
        if ('offered' in event.message) this.#offered = Math.max(this.#offered, event.message.offered ?? 0);
        break;
      case 'Commit':
        if (event.role === 'leader') this.#commit(node, state.commit);
        else if (state.commit > this.#committed && state.commit <= this.#offered) this.#commitEarly(node, state.commit);
        this.#committed = Math.max(this.#committed, state.commit);
        break;
      case 'ApplyConfChange': {
        const { version, voters, outgoing, learners } = event.configuration;
        if (version <= this.#configuration) break;
        this.#configuration = version;
        const joint = outgoing.length > 0 ? `; outgoing voters ${outgoing.join(' ')}` : '';
        const others = learners.length > 0 ? `; learners ${learners.join(' ')}` : '';
        this.#add(`${node} is the first to use configuration ${version}: voters ${voters.join(' ')}${joint}${others}`);
        break;
      }
      case 'SnapshotInstalled':
        this.#add(`${node} installs a snapshot of ${event.snapshot.index}`);
        break;
      case 'TransferStart':
        this.#add(`${node} transfers leadership to ${event.target}`);
        break;
      default:
        break;
    }
  }

  #commit(node: string, index: number): void {
    if (this.#commits?.node === node) {
      this.#commits.line.text = `${node} commits ${this.#commits.from} to ${index}`;
    } else {
      const line = this.#add(`${node} commits ${index}`);
      this.#commits = { node, from: index, line };
    }
  }

  #commitEarly(node: string, index: number): void {
    if (this.#earlyCommits === null) {
      // Leaves the leader's line open, or the two would alternate.
      this.#earlyCommits = { at: this.#now, text: `${node} commits ${index} before its leader`, isFault: false };
      this.#lines.push(this.#earlyCommits);
    } else {
      this.#earlyCommits.text = `followers commit before their leader, most recently ${node} up to ${index}`;
    }
  }

  /**
   * Returns the timeline in at most `maxLines` lines. Faults take priority; the most recent other events fill the rest.
   * @param violation if not null, appended as the last line
   */
  tell(violation: Violation | null, maxLines = 50): string[] {
    const room = maxLines - 2;
    const faults = this.#lines.filter(({ isFault }) => isFault).slice(-room);
    const others = this.#lines.filter(({ isFault }) => !isFault);
    const kept = new Set([...faults, ...others.slice(Math.max(0, others.length - (room - faults.length)))]);
    const told = this.#lines.filter((line) => kept.has(line)).map(({ at, text }) => `${timeOf(at)}  ${text}`);
    const left = this.#lines.length - told.length;
    return [
      ...(left > 0 ? [`(${left} earlier events are left out)`] : []),
      ...told,
      ...(violation === null ? [] : [`${timeOf(violation.at)}  ${violationText(violation)}`]),
    ];
  }
}

function timeOf(at: number): string {
  return `${(at / 1000).toFixed(3).padStart(9)} s`;
}
