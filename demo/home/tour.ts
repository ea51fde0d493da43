/**
 * Chooses the landing page's one prompt. It describes what the members have really done, so it stays true whether the
 * visitor follows it or uses the members' own buttons.
 */
import { lastOf, type MemberPicture, type NodeId, type Picture, termIn } from 'flotilla/devtools';
import { leaderOf } from '../view/timeline.ts';

/** A member that the visitor has taken away. */
export interface Absence {
  readonly name: NodeId;
  readonly kind: 'isolated' | 'closed';
}

export interface Scene {
  readonly picture: Picture;
  readonly absences: readonly Absence[];
}

export type Step = 'write' | 'contend' | 'isolate' | 'close' | 'restore' | 'reload';

export interface Prompt {
  readonly text: string;
  readonly action?: { readonly label: string; readonly step: Step };
}

interface Fault extends Absence {
  /** The term that the member was leading; null if it was a follower. */
  readonly ledTerm: number | null;
  /** The first index at which its log conflicted with the new leader's. */
  conflict: number | null;
}

const size = 3;

export class Tour {
  #hasWritten = false;
  #contest: { readonly winner: string; readonly loser: string } | null = null;
  /** The last fault, until the visitor causes the next one. */
  #fault: Fault | null = null;
  #isFaultActive = false;
  /** The leader before any fault. A closing leader has handed over by the time it is seen as closed. */
  #leader: MemberPicture | null = null;
  readonly #seenWithLeader = new Set<Absence['kind']>();

  written(): void {
    this.#hasWritten = true;
  }

  contested(winner: string, loser: string): void {
    this.#contest = { winner, loser };
    this.#fault = null;
  }

  prompt({ picture, absences }: Scene): Prompt {
    const leader = leaderOf(picture);
    const [absence] = absences;
    if (absence === undefined) {
      this.#isFaultActive = false;
      this.#leader = leader ?? this.#leader;
      return this.#whileAllArePresent(picture, leader);
    }
    const fault = this.#faultOf(absence);
    if (absences.length > 1) {
      const text = 'No two of the three voters can reach each other. Without a majority, nothing commits.';
      return { text, action: { label: 'Bring all back', step: 'restore' } };
    }
    return whileAbsent(fault, picture, leader);
  }

  #faultOf(absence: Absence): Fault {
    if (this.#isFaultActive && this.#fault?.name === absence.name && this.#fault.kind === absence.kind) {
      return this.#fault;
    }
    const ledTerm = this.#leader?.id === absence.name ? this.#leader.term : null;
    if (ledTerm !== null) this.#seenWithLeader.add(absence.kind);
    this.#isFaultActive = true;
    this.#leader = null;
    this.#fault = { ...absence, ledTerm, conflict: null };
    return this.#fault;
  }

  #whileAllArePresent(picture: Picture, leader: MemberPicture | null): Prompt {
    const fault = this.#fault;
    if (leader === null || leader.voters.length < size || leader.outgoing.length > 0 || picture.members.size < size) {
      return {
        text: fault === null ? 'Three real members are connecting in this page…' : 'The members are reconnecting…',
      };
    }
    if (fault === null) return this.#suggest(this.#lastResult());
    const member = picture.members.get(fault.name);
    if (member?.condition !== 'running' || member.term !== leader.term || firstConflict(member, leader) !== null) {
      return { text: `${fault.name} is reconnecting, and will learn of ${leader.id}’s log…` };
    }
    if (fault.conflict === null) return this.#suggest(`${fault.name} is back, and follows the same log as the others.`);
    return this.#suggest(
      `${fault.name}’s log is repaired: the new leader replaced its uncommitted entry ${fault.conflict}, and its command was retried.`,
    );
  }

  #lastResult(): string {
    const contest = this.#contest;
    if (contest !== null)
      return `${contest.winner}’s command came first in the log, so ${contest.loser}’s was refused.`;
    return this.#hasWritten
      ? 'The leader appended your command, a majority stored it, and every member applied it.'
      : 'These are three real members, each with its own store and vote.';
  }

  /** Adds the first step that the visitor has not tried. */
  #suggest(result: string): Prompt {
    const offer = (text: string, label: string, step: Step): Prompt => ({
      text: `${result} ${text}`,
      action: { label, step },
    });
    if (!this.#hasWritten) return offer('Click the water in any of them.', 'Add a boat', 'write');
    if (this.#contest === null) return offer('What if two want the same place?', 'Claim one place twice', 'contend');
    if (!this.#seenWithLeader.has('isolated')) {
      return offer('Now cut the leader off, with a command on its way.', 'Isolate the leader', 'isolate');
    }
    if (!this.#seenWithLeader.has('closed')) return offer('What if a tab closes?', 'Close the leader', 'close');
    return offer('It all survives a reload, too.', 'Reload the page', 'reload');
  }
}

function whileAbsent(fault: Fault, picture: Picture, leader: MemberPicture | null): Prompt {
  const { name, kind, ledTerm } = fault;
  const action = { label: `${kind === 'closed' ? 'Reopen' : 'Reconnect'} ${name}`, step: 'restore' } as const;
  if (leader === null || leader.id === name) {
    const state = kind === 'closed' ? 'is closed' : 'cannot reach a majority, so it cannot commit';
    return { text: `${name} ${state}. Watch the timers: the first of the others to time out starts an election.` };
  }
  if (ledTerm === null)
    return { text: `${name} is ${kind}. The other two are a majority, and keep committing.`, action };
  const member = picture.members.get(name);
  fault.conflict ??= member === undefined ? null : firstConflict(member, leader);
  const won = `${leader.id} won the election for term ${leader.term} with two of three votes.`;
  const rest =
    fault.conflict === null
      ? 'No committed command was lost.'
      : `${name}’s entry ${fault.conflict} never reached a majority, and now conflicts with the leader’s log.`;
  return { text: `${won} ${rest}`, action };
}

function firstConflict({ log }: MemberPicture, leader: MemberPicture): number | null {
  const differs = ({ index, term }: { readonly index: number; readonly term: number }): boolean =>
    index > lastOf(leader.log) ? term < leader.term : (termIn(leader.log, index) ?? term) !== term;
  return log.entries.find(differs)?.index ?? null;
}
