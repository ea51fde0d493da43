/** Replaces the member ids in a trace record with names, for `ClusterRecording`. Users' text is left as it is. */
import type { NodeId } from 'flotilla';
import type { EntryRecord, EventRecord, MessageRecord, TraceRecord } from '../../toolkit/trace/records.ts';

type NameOf = (id: NodeId) => NodeId;
type EventNamed<Name> = Extract<EventRecord, { readonly name: Name }>;
type Configuration = EventNamed<'ApplyConfChange'>['configuration'];

/** The fields with member ids that only some kinds of message have. */
interface MessageWithIds extends MessageRecord {
  readonly instead?: NodeId | null;
  readonly contact?: { readonly leader: NodeId } | null;
  readonly snapshot?: { readonly configuration: Configuration };
}

export const compareNames: (one: string, other: string) => number = new Intl.Collator('en', { numeric: true }).compare;

export function renameMembers(record: TraceRecord, nameOf: NameOf): TraceRecord {
  switch (record.name) {
    case 'Condition':
    case 'Operation':
      return { ...record, node: nameOf(record.node) };
    case 'Flight':
      return { ...record, msg: renameMessage(record.msg, nameOf) };
    case 'Links':
      return { ...record, links: record.links.map((link) => renameEnds(link, nameOf)) };
    case 'Note':
      return { ...record, nodes: renameSet(record.nodes, nameOf) };
    default:
      return {
        ...renameDetail(record, nameOf),
        node: nameOf(record.node),
        state: renameVote(record.state, nameOf),
        conf: [renameSet(record.conf[0], nameOf), renameSet(record.conf[1], nameOf)],
        learners: renameSet(record.learners, nameOf),
        leader: record.leader && nameOf(record.leader),
      };
  }
}

/** Leaves out `Decision`, which real members do not report. */
function renameDetail(record: EventRecord, nameOf: NameOf): EventRecord {
  switch (record.name) {
    case 'InitState':
    case 'TakeEntries':
      return { ...record, entries: record.entries.map((entry) => renameEntry(entry, nameOf)) };
    case 'Replicate':
      return { ...record, entry: renameEntry(record.entry, nameOf) };
    case 'ChangeConf':
      return renameChange(record, nameOf);
    case 'ApplyConfChange':
      return renameConfiguration(record, nameOf);
    case 'SnapshotTaken':
    case 'SnapshotInstalled':
      return { ...record, snapshot: renameConfiguration(record.snapshot, nameOf) };
    case 'Persisted':
      return { ...record, hardState: renameVote(record.hardState, nameOf) };
    case 'TransferStart':
      return { ...record, target: nameOf(record.target) };
    case 'Progress':
      return { ...record, member: nameOf(record.member) };
    default:
      return 'msg' in record ? { ...record, msg: renameMessage(record.msg, nameOf) } : record;
  }
}

function renameSet(ids: readonly NodeId[], nameOf: NameOf): NodeId[] {
  return ids.map(nameOf).sort(compareNames);
}

function renameVote(state: EventRecord['state'], nameOf: NameOf): EventRecord['state'] {
  return { ...state, vote: state.vote && nameOf(state.vote) };
}

function renameEnds<Path extends Pick<MessageRecord, 'from' | 'to'>>(path: Path, nameOf: NameOf): Path {
  return { ...path, from: nameOf(path.from), to: nameOf(path.to) };
}

function renameMessage(message: MessageWithIds, nameOf: NameOf): MessageRecord {
  const { instead, contact, snapshot } = message;
  return {
    ...renameEnds(message, nameOf),
    ...(instead && { instead: nameOf(instead) }),
    ...(contact && { contact: { ...contact, leader: nameOf(contact.leader) } }),
    ...(snapshot && { snapshot: renameConfiguration(snapshot, nameOf) }),
  };
}

/** The text of a configuration entry lists its voters, and after `&` the outgoing ones. */
function renameEntry(entry: EntryRecord, nameOf: NameOf): EntryRecord {
  if (entry.kind !== 'configuration' || !entry.text) return entry;
  const halves = entry.text.split(' & ').map((half) => renameSet(half.split(' ') as NodeId[], nameOf).join(' '));
  return { ...entry, text: halves.join(' & ') };
}

function renameConfiguration<Owner extends { readonly configuration: Configuration }>(
  owner: Owner,
  nameOf: NameOf,
): Owner {
  const configuration = { ...owner.configuration };
  for (const set of ['voters', 'outgoing', 'learners', 'learnersNext', 'readers', 'removed'] as const) {
    configuration[set] = renameSet(configuration[set], nameOf);
  }
  return { ...owner, configuration };
}

/** The reason of a change is a sentence about the members in its steps. */
function renameChange(record: EventNamed<'ChangeConf'>, nameOf: NameOf): EventRecord {
  const { change } = record;
  if (change.kind === 'leave-joint') return record;
  const steps = change.steps.map((step) => ('id' in step ? { ...step, id: nameOf(step.id) } : step));
  let { reason } = record;
  for (const step of change.steps) if ('id' in step) reason = reason?.replaceAll(step.id, () => nameOf(step.id));
  return { ...record, change: { ...change, steps }, ...(reason !== undefined && { reason }) };
}
