/**
 * Reads Flotilla's own trace records for `read-trace.ts`: from a simulation, a browser test, a class session, or a URL.
 */
import type { NodeId } from '../../../src/core/types.ts';
import type { TraceRecord } from '../records.ts';
import { isObject } from './lines.ts';
import type { ReadTrace } from './replay.ts';
import { type JsonLine, unreadable } from './traced-event.ts';

export const isOwn = ({ value }: JsonLine): boolean => 'at' in value && 'name' in value && !('clock' in value);

const kinds = {
  'a number': Number.isFinite,
  'a text': (value: unknown): boolean => typeof value === 'string',
  'a list': Array.isArray,
  'an object': isObject,
};

type Needs = Readonly<Record<string, keyof typeof kinds>>;

/** The fields that every record requires. */
const ofAll: Needs = { at: 'a number', name: 'a text' };
const ofEvent: Needs = { node: 'a text', role: 'a text', state: 'an object', conf: 'a list' };
const byName = new Map<unknown, Needs>([
  ['Condition', { node: 'a text', condition: 'a text', troubles: 'a list' }],
  ['Flight', { msg: 'an object', sent: 'a number', due: 'a number' }],
  ['InitState', { ...ofEvent, start: 'an object', entries: 'a list' }],
  ['Links', { links: 'a list' }],
  ['Note', { text: 'a text', nodes: 'a list' }],
  ['Operation', { node: 'a text', text: 'a text' }],
]);

/** @throws Error that names the line and its first invalid field */
export function recordOf({ place, value }: JsonLine): TraceRecord {
  for (const needs of [ofAll, byName.get(value.name) ?? ('node' in value ? ofEvent : {})]) {
    for (const [field, kind] of Object.entries(needs)) {
      if (!kinds[kind](value[field])) throw unreadable(place, field, kind, value[field]);
    }
  }
  return value as unknown as TraceRecord;
}

/**
 * Validates Flotilla trace records, and sorts them by time.
 * @throws Error that names the first invalid line and field
 */
export function readOwn(lines: Iterable<JsonLine>): ReadTrace {
  const records = Array.from(lines, recordOf);
  records.sort((one, other) => one.at - other.at);
  for (const record of records) {
    if (record.name !== 'Note' || !isObject(record.broken)) continue;
    const { message, rule } = record.broken;
    if ([message, rule].every(kinds['a text'])) return { records, broken: { message, rule, at: record.at } };
  }
  return { records: withLastNames(records), broken: null };
}

/**
 * Renames each member to its final name throughout a trace. Saved class sessions can record members by display name,
 * with a note for each rename; without this, a renamed leader would appear as two leaders.
 */
function withLastNames(records: readonly TraceRecord[]): TraceRecord[] {
  const names = new Map<NodeId, NodeId>();
  const last = (id: NodeId): NodeId => names.get(id) ?? id;
  const renamed = records.toReversed().map((record) => {
    const result = names.size === 0 ? record : withNames(record, last);
    const rename = renameIn(record);
    if (rename !== null) {
      const name = last(rename.to);
      // Before the rename, the new name may have belonged to a different member.
      names.delete(rename.to);
      names.set(rename.from, name);
    }
    return result;
  });
  return renamed.reverse();
}

/** Returns the rename that a record notes, in either wording that a release has written; null for other records. */
function renameIn(record: TraceRecord): { readonly from: NodeId; readonly to: NodeId } | null {
  if (record.name !== 'Note') return null;
  const [to] = record.nodes;
  if (to === undefined) return null;
  const ending = [` is now called ${to}.`, ` is called ${to} now.`].find((each) => record.text.endsWith(each));
  return ending === undefined ? null : { from: record.text.slice(0, -ending.length) as NodeId, to };
}

/** Maps the member ids in a record. Supports only the record kinds of a class session. */
function withNames(record: TraceRecord, of: (id: NodeId) => NodeId): TraceRecord {
  const withEnds = <Path extends { readonly from: NodeId; readonly to: NodeId }>(path: Path): Path => ({
    ...path,
    from: of(path.from),
    to: of(path.to),
  });
  if (record.name === 'Flight') return { ...record, msg: withEnds(record.msg) };
  if (record.name === 'Links') return { ...record, links: record.links.map(withEnds) };
  if (record.name === 'Note') return { ...record, nodes: record.nodes.map(of) };
  if (record.name !== 'InitState') return { ...record, node: of(record.node) };
  const { node, state, conf, learners, leader } = record;
  return {
    ...record,
    node: of(node),
    state: { ...state, vote: state.vote && of(state.vote) },
    conf: [conf[0].map(of), conf[1].map(of)],
    learners: learners.map(of),
    leader: leader && of(leader),
  };
}

/** Matches a member id in the format of `src/ids.ts`. */
const memberId = /(?<![\w-])[\w-]{22}\.[\w-]{11}(?![\w-])/g;

/**
 * Returns a function that replaces long member ids with `n1`, `n2` and so on, in order of appearance. Display names are
 * kept.
 * @returns null if the text contains no member id
 */
export function shortenerOf(text: string, records: readonly TraceRecord[]): ((text: string) => string) | null {
  // This pre-check is about twenty times faster than searching for whole ids.
  if (!/\.[\w-]{11}(?![\w-])/.test(text)) return null;
  const members = records.flatMap((record) => ('node' in record ? [record.node] : []));
  const ids = new Set([...members.join(' ').matchAll(memberId), ...text.matchAll(memberId)].map(([id]) => id));
  const short = new Map([...ids].map((id, i) => [id, `n${i + 1}`]));
  return ids.size === 0 ? null : (given) => given.replaceAll(memberId, (id) => short.get(id) ?? id);
}
