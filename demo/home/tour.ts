/**
 * Chooses the landing page's one prompt. It describes what the members have really done, so it stays true whether the
 * visitor follows it or cuts cables and closes members in any order.
 */
import type { NodeId } from 'flotilla';
import type { MemberPicture, Picture } from '../../toolkit/trace/picture.ts';
import { type Boats, type Move, parseMove } from '../live-example/boat.ts';
import { leaderOf } from '../view/timeline.ts';
import { type Cable, cables, names } from './cables.ts';
import type { Totals } from './score.ts';

/** A cluster whose three members all have a vote. */
interface Scene {
  readonly picture: Picture;
  readonly closed: readonly string[];
  readonly cuts: ReadonlySet<Cable>;
  readonly boats: Boats;
  readonly hasFreePlace: boolean;
  readonly totals: Totals;
}

export type Step = 'write' | 'contend' | 'isolate' | 'close' | 'restore' | 'start-over' | 'break';

export interface Prompt {
  /** What has happened. */
  readonly title: string;
  /** Why, or what to try next. */
  readonly text: string;
  /** The label of the prompt's button. */
  readonly label: string;
  /** Null while the page waits for the members. */
  readonly step: Step | null;
  /** Whether the text refers to the election timers. */
  readonly showsTimers?: boolean;
}

/** A member that reaches neither of the others. */
interface Fault {
  readonly name: NodeId;
  readonly kind: 'cut off' | 'closed';
  readonly wasLeader: boolean;
  /** A boat in its log that the new leader's log lacks. */
  stranded: Move | null;
  isOver: boolean;
}

export class Tour {
  readonly #done = new Set<Step>();
  /** The result of the visitor's last command. */
  #result = 'Each sea is a real Raft member, running in this page.';
  /** The last fault, until the visitor does something else. */
  #fault: Fault | null = null;
  /** The last leader that reached a majority. */
  #leader: NodeId | null = null;

  written({ place, boat }: Move): void {
    this.#done.add('write');
    if (this.#fault?.stranded?.boat !== boat) this.#report(`A majority stored boat ${place}, so it is acknowledged.`);
  }

  contested(winner: string, loser: string): void {
    this.#done.add('contend');
    this.#report(`${winner}’s boat came first in the log, so ${loser}’s was refused.`);
  }

  #report(result: string): void {
    this.#result = result;
    if (this.#fault?.isOver === true) this.#fault = null;
  }

  prompt(scene: Scene): Prompt {
    const { picture, closed, cuts, totals } = scene;
    if (totals.lost > 0) {
      const text = 'A member lacks a boat that was acknowledged. Please report how you did it.';
      return { title: 'You lost a boat!', text, label: 'Start over', step: 'start-over' };
    }
    const working = cables.filter((cable) => !cuts.has(cable) && !closed.some((name) => cable.includes(name)));
    if (working.length === 0) {
      this.#fault = null;
      this.#leader = null;
      this.#result = 'The majority is back.';
      const text = 'Without a majority, nothing commits, and no new boat is acknowledged.';
      return { title: 'No two members can reach each other.', text, label: 'Bring all back', step: 'restore' };
    }
    const absent = names.find((name) => !working.some((cable) => cable.includes(name))) as NodeId | undefined;
    this.#noteFault(absent, closed.length > 0 ? 'closed' : 'cut off');
    const fault = this.#fault;
    const leader = leaderOf(picture);
    if (leader === null || leader.id === absent) {
      const title = fault?.isOver === false ? `${fault.name} is ${fault.kind}.` : 'There is no leader.';
      const text = 'The first member whose timer runs out asks for votes.';
      return { title, text, label: 'Electing…', step: null, showsTimers: true };
    }
    this.#leader = leader.id;
    if (fault?.isOver === false) return this.#whileAbsent(fault, leader, scene);
    if (cuts.size > 0) {
      const title = `One cable is cut, but the leader, ${leader.id}, still reaches a majority.`;
      return { title, text: 'Two of three are enough. Cut another one.', label: 'Repair the cable', step: 'restore' };
    }
    const behind = names.find((name) => !follows(picture.members.get(name as NodeId), leader));
    if (behind !== undefined) {
      const text = `It has to catch up with ${leader.id}’s log.`;
      return { title: `${behind} is reconnecting.`, text, label: 'Connecting…', step: null };
    }
    return this.#suggest(fault === null ? this.#result : recoveryFrom(fault, scene.boats), scene);
  }

  #noteFault(name: NodeId | undefined, kind: Fault['kind']): void {
    const last = this.#fault;
    if (name === undefined) {
      if (last !== null) last.isOver = true;
    } else if (last?.name !== name || last.kind !== kind || last.isOver) {
      this.#fault = { name, kind, wasLeader: this.#leader === name, stranded: null, isOver: false };
    }
  }

  #whileAbsent(fault: Fault, leader: MemberPicture, { picture, cuts }: Scene): Prompt {
    const { name, kind } = fault;
    const verb = kind === 'cut off' ? 'Reconnect' : cuts.size > 0 ? 'Reopen and reconnect' : 'Reopen';
    const action = { label: `${verb} ${name}`, step: 'restore' } as const;
    if (!fault.wasLeader) {
      return { title: `${name} is ${kind}.`, text: 'The other two are a majority, and can still commit.', ...action };
    }
    this.#done.add(kind === 'closed' ? 'close' : 'isolate');
    fault.stranded = strandedBoat(picture.members.get(name), leader);
    const text =
      fault.stranded === null
        ? 'Only a member with every acknowledged boat can win.'
        : `${name}’s boat ${fault.stranded.place} never reached a majority, so it is not acknowledged.`;
    return { title: `${leader.id} won the election for term ${leader.term}.`, text, ...action };
  }

  /** Offers the first step that the visitor has not tried, and that is possible. */
  #suggest(title: string, { hasFreePlace, totals }: Scene): Prompt {
    const next = suggestions.find(({ step, needsPlace }) => !this.#done.has(step) && (hasFreePlace || !needsPlace));
    if (next !== undefined) return { title, ...next };
    const result = totals.deleted === 0 ? 'Still no boat lost.' : 'These seas have kept every boat.';
    const full = hasFreePlace ? '' : ' The sea is full.';
    const text = `${result}${full} To win, break one of Raft’s rules in the visualizer.`;
    return { title, text, label: 'Break a rule', step: 'break' };
  }
}

const suggestions = [
  {
    step: 'write',
    needsPlace: true,
    label: 'Add a boat',
    text: 'Click the water to add a boat, or a cable to cut it.',
  },
  { step: 'contend', needsPlace: true, label: 'Claim one place twice', text: 'What if two want the same place?' },
  { step: 'isolate', needsPlace: false, label: 'Cut off the leader', text: 'Now cut both of the leader’s cables.' },
  { step: 'close', needsPlace: false, label: 'Close the leader', text: 'What if the leader’s tab closes?' },
] as const;

function recoveryFrom({ name, stranded }: Fault, boats: Boats): string {
  const isRetried = stranded !== null && boats[stranded.place] === stranded.boat;
  return isRetried
    ? `${name}’s log is repaired, and boat ${stranded.place} was retried.`
    : `${name} is back, and follows the same log.`;
}

/** Returns whether a member has committed an entry of the leader's term, and therefore shares the log up to it. */
function follows(member: MemberPicture | undefined, leader: MemberPicture): boolean {
  if (member?.condition !== 'running' || member.leader !== leader.id) return false;
  const { log, commit } = member;
  return (log.entries.find(({ index }) => index === commit) ?? log.start).term === leader.term;
}

function strandedBoat(member: MemberPicture | undefined, leader: MemberPicture): Move | null {
  const uncommitted = member?.log.entries.filter(({ index }) => index > member.commit) ?? [];
  const missing = uncommitted.filter(({ text }) => !leader.log.entries.some((entry) => entry.text === text));
  return missing.flatMap(({ text }) => parseMove(text) ?? [])[0] ?? null;
}
