/** The optional parts of the drawing. A lesson shows only those that it has explained, or that an earlier one has. */
import { type Context, createContext } from 'react';
import type { MessageRecord } from '../../toolkit/trace/records.ts';
import { termClass } from './names.ts';

const parts = [
  /** Leaders and followers. Without roles, every running member is a "Server". */
  'roles',
  /** The numbers and colours of terms. */
  'terms',
  'timers',
  /** Vote requests and their responses. */
  'votes',
  /** Heartbeats, other AppendEntries without entries, and acknowledgements. */
  'heartbeats',
  /** The outline around the members that agree. */
  'quorum',
  'logs',
  'states',
  /** The dashed border of an entry that its member does not know to be committed. */
  'commitment',
  'commit-index',
  /** Whether an entry is on disk yet, and whether it is applied. */
  'entry-stages',
  /** matchIndex and nextIndex. */
  'progress',
  'conflicts',
  'snapshots',
  'no-ops',
  'linearizability',
  'space-time',
] as const;

/** Clients take room from the members, so only lessons draw them. */
export type NotationPart = (typeof parts)[number] | 'clients';
export type Notation = ReadonlySet<NotationPart>;

export const fullNotation: Notation = new Set(parts);

export const NotationContext: Context<Notation> = createContext(fullNotation);

/** Returns the term whose colour stands for `term`. Until terms are introduced, all have the colour of the first. */
export const colourTerm = (notation: Notation, term: number): number => (notation.has('terms') ? term : 1);

export const colourClass = (notation: Notation, term: number): string => termClass(colourTerm(notation, term));

export function showsMessage(notation: Notation, { kind, count }: MessageRecord): boolean {
  if (kind.includes('Vote')) return notation.has('votes');
  const carriesEntries = kind === 'AppendEntries' && Number(count) > 0;
  return carriesEntries || notation.has('heartbeats');
}
