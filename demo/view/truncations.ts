/** Finds the records at which a member removes entries from the end of its log, and says why it does. */
import { type MemberPicture, shortenedTo, termIn } from '../../toolkit/trace/picture.ts';
import type { EntryRecord, EventRecord } from '../../toolkit/trace/records.ts';
import { entryText, letterOf } from './names.ts';

/** The number of commands that a sentence quotes. */
const quotedCommands = 3;

export class Truncations {
  /** The term of each entry that a member has committed, by index. It outlasts the compaction of the logs. */
  readonly #committed: Map<number, number> = new Map();

  /**
   * Takes the next record, and returns a sentence if it truncates the member's log; otherwise null.
   * @param member the record's member before the record
   */
  take(record: EventRecord, member: MemberPicture): string | null {
    const { log } = member;
    if (record.name === 'Commit' || record.name === 'InitState') {
      const fresh = 'entries' in record ? record.entries : log.entries.filter(({ index }) => index > member.commit);
      for (const { index, term } of fresh) if (index <= record.state.commit) this.#committed.set(index, term);
    }
    const end = shortenedTo(member, record);
    if (end !== null)
      return this.#sentence(member, end + 1, 'the message ends before that entry, and the rule is broken');
    if (record.name === 'TakeEntries') {
      const sent = record.entries.find(({ index, term }) => (termIn(log, index) ?? term) !== term);
      if (sent === undefined) return null;
      const source = record.leader === null ? 'the committed log' : `the leader ${letterOf(record.leader)}`;
      const reason = `${source} has an entry of term ${sent.term} there, not of term ${termIn(log, sent.index)}`;
      return this.#sentence(member, sent.index, reason);
    }
    if (record.name === 'SnapshotInstalled') {
      const stale = log.entries.find(({ index, term }) => (this.#committed.get(index) ?? term) !== term);
      if (stale === undefined) return null;
      const reason = `the snapshot that it receives covers an entry of term ${this.#committed.get(stale.index)} there`;
      return this.#sentence(member, stale.index, `${reason}, not of term ${stale.term}`);
    }
    return null;
  }

  #sentence({ id, log }: MemberPicture, from: number, reason: string): string {
    const removed = log.entries.filter(({ index }) => index >= from);
    const wasCommitted = removed.some(({ index, term }) => this.#committed.get(index) === term);
    const verdict = wasCommitted ? 'A committed entry is lost' : 'Nothing that it removes was committed';
    return `${letterOf(id)} truncates its log from entry ${from}${commandsOf(removed)}: ${reason}. ${verdict}.`;
  }
}

function commandsOf(entries: readonly EntryRecord[]): string {
  const texts = entries.map(entryText).filter((text) => text !== '·');
  const quoted = texts.length > quotedCommands ? [...texts.slice(0, quotedCommands), '…'] : texts;
  return quoted.length === 0 ? '' : ` (${quoted.join(', ')})`;
}
