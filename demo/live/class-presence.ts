/**
 * The presence that the members of a class share. Each publishes a summary of itself, from which other devices draw it.
 * No data leaves the group.
 */
import {
  definePresence,
  type Group,
  type MachineDefinition,
  type NodeId,
  type PresenceDefinition,
  type TabOptions,
} from 'flotilla';
import { z } from 'zod/v3';
import type { MemberPicture } from '../../toolkit/trace/picture.ts';
import { iceServers } from '../shared/ice-servers.ts';
import { asInThePaper } from '../cluster/timing.ts';
import { type Command, type Table, table } from './machine.ts';

/** The class size from which pages publish less detail less often, so that presence does not overload them. */
export const largeClassSize = 12;

/** The beginning of a member's id, which is enough to tell the members of a class apart. */
export const shortId = (id: string): string => id.slice(0, 10);

export interface MemberSummary extends Pick<MemberPicture, 'role' | 'term' | 'commit' | 'applied' | 'durable'> {
  /** Short ids, as everywhere here. */
  readonly vote: string | null;
  readonly leader: string | null;
  /** Index and term before the first entry that is shown, and the terms of the entries after it. */
  readonly start: readonly [index: number, term: number];
  readonly terms: readonly number[];
  /** Empty, for pages of version 0.1, which take no summary without them. */
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** Milliseconds until it campaigns; null in a leader, and in a crowd. */
  readonly timer: number | null;
  readonly isHidden: boolean;
}

/** A message that the page has sent: to whom, what kind, and whether it says no. */
export interface SentMessage {
  readonly to: string;
  readonly kind: string;
  readonly term: number;
  readonly reject: boolean;
  readonly count: number;
}

/** A link that a member wants to be cut for a while; without the other end, all links of one member. */
export interface CutRequest {
  readonly number: number;
  readonly between: readonly [one: string, other: string | null];
  readonly ms: number;
}

export interface ClassPresence {
  readonly name: string;
  /** When it took this name, in milliseconds since 1970: of two, the later one gets a number. */
  readonly namedAt: number;
  readonly member: MemberSummary | null;
  /** The newest messages, and the number of the first of them. */
  readonly sent: { readonly first: number; readonly messages: readonly SentMessage[] };
  readonly cuts: readonly CutRequest[];
  /** The members to which this page lets nothing through now. */
  readonly isCutFrom: readonly string[];
  /** The task of the class that this page plays. */
  readonly task?: { readonly id: string; readonly isDone: boolean } | undefined;
}

export const longestName = 20;
export const mostCutsShown = 64;

/** Version 0.1 sends whole ids, and no `namedAt`. */
const id = z.string().max(80).transform(shortId);
const index = z.number().int().min(0);

const member: z.ZodType<MemberSummary> = z.object({
  role: z.enum(['follower', 'pre-candidate', 'candidate', 'leader']),
  term: index,
  vote: id.nullable(),
  leader: id.nullable(),
  commit: index,
  applied: index,
  durable: index,
  start: z.tuple([index, index]),
  terms: z.array(index).max(60),
  voters: z.array(id).max(9),
  learners: z.array(id).max(40),
  timer: z.number().min(0).max(600_000).nullable(),
  isHidden: z.boolean(),
});

const message: z.ZodType<SentMessage> = z.object({
  to: id,
  kind: z.string().max(40),
  term: index,
  reject: z.boolean(),
  count: index,
});

const cut: z.ZodType<CutRequest> = z.object({
  number: index,
  between: z.tuple([id, id.nullable()]),
  ms: z.number().min(0).max(60_000),
});

const presenceSchema: z.ZodType<ClassPresence, z.ZodTypeDef, unknown> = z.object({
  name: z.string().min(1).max(longestName),
  namedAt: index.default(0),
  member: member.nullable(),
  sent: z.object({ first: index, messages: z.array(message).max(12) }),
  cuts: z.array(cut).max(8),
  isCutFrom: z.array(id).max(mostCutsShown),
  task: z.object({ id: z.string().max(40), isDone: z.boolean() }).optional(),
});

export const classPresence: PresenceDefinition<ClassPresence> = definePresence({
  schema: presenceSchema,
  updatesPerSecond: 5,
});

export type DemoGroup = Group<Table, Command, string, ClassPresence>;

/** What all members of a class have in common. */
export const classOptions: typeof asInThePaper & {
  readonly machine: MachineDefinition<Table, Command, string>;
  readonly presence: PresenceDefinition<ClassPresence>;
} = { machine: table, presence: classPresence, ...asInThePaper };

/**
 * Each tab is a member of its own, so that the page can show what members do: usually all tabs of a browser are one.
 */
export const tabOptions: TabOptions = {
  member: 'tab',
  iceServers,
};

/**
 * The interval between a member's presence updates, in milliseconds. It is longer in a large class, because each page
 * receives all updates.
 */
export const shareIntervalMs = (members: number): number => Math.max(200, 17 * members);

/** Behind the name of this page's member, on its own screen alone. */
const me = ' (you)';

/** Capital letters of other alphabets that look like Latin ones. */
const lookalikes = new Map(
  [
    ['АВЕЅІЈКМНОРСТУХ', 'ABESIJKMHOPCTYX'],
    ['ΑΒΕΖΗΙΚΜΝΟΡΤΥΧ', 'ABEZHIKMNOPTYX'],
  ].flatMap(([others = '', latin = '']) => Array.from(others, (letter, i) => [letter, latin[i] ?? ''] as const)),
);

/** Normalizes a name so that lookalikes compare equal: "Ann", "ann " and "Аnn" with a Cyrillic letter. */
function comparisonKey(name: string): string {
  const letters = name.normalize('NFKD').replaceAll(/[\u0300-\u036f\s\p{Cf}]/gu, '');
  return Array.from(letters.toUpperCase(), (letter) => lookalikes.get(letter) ?? letter).join('');
}

/** A name as it may be shown: on one line, without what only this page may write behind it. */
export const tidy = (name: string): string =>
  name
    .replaceAll(me.trim(), '')
    .replaceAll(/[\s\p{Cc}]+/gu, ' ')
    .trim()
    .slice(0, longestName)
    .trim();

interface Named {
  readonly member: NodeId;
  readonly name: string;
  readonly namedAt: number;
}

/**
 * Assigns unique names, identically on every page: the first user of a name keeps it, and a second Ann becomes `Ann 2`.
 * Her page then adopts that name permanently, so that it stays when the first Ann leaves.
 */
export function uniqueNames(members: readonly Named[]): ReadonlyMap<NodeId, string> {
  const names = new Map<NodeId, string>();
  const taken = new Set<string>();
  const inOrder = members.toSorted((one, other) => one.namedAt - other.namedAt || (one.member < other.member ? -1 : 1));
  for (const { member: of, name } of inOrder) {
    let called = tidy(name) || 'Anonymous';
    // After `Ann 2` comes `Ann 3`.
    const [, first = '', last = '1'] = /^(.+?)(?: (\d{1,3}))?$/.exec(called) ?? [];
    for (let number = Number(last) + 1; taken.has(comparisonKey(called)); number++) {
      const end = ` ${number}`;
      called = first.slice(0, longestName - end.length) + end;
    }
    taken.add(comparisonKey(called));
    names.set(of, called);
  }
  return names;
}

/** The name under which all views of this page know a member. */
export function idOf(name: string, isSelf: boolean): NodeId {
  if (isSelf) return `${name}${me}` as NodeId;
  // Views take `n3` for a simulated member, and show a letter.
  return (/^n\d+$/.test(name) ? `\u2068${name}\u2069` : name) as NodeId;
}

/** A text of this page as it is for others. */
export const forOthers = (text: string): string => text.replaceAll(me, '');
