/** The logs of all members side by side: what is committed, what is on disk, and where they differ. */
import {
  type CSSProperties,
  memo,
  type NamedExoticComponent,
  type ReactElement,
  useContext,
  useEffect,
  useRef,
} from 'react';
import {
  lastOf,
  type LogPicture,
  type MemberPicture,
  type Picture,
  type ProgressPicture,
  termIn,
} from '../../toolkit/trace/picture.ts';
import type { EntryRecord } from '../../toolkit/trace/records.ts';
import { entryText, letterOf, shortNameOf } from './names.ts';
import { colourClass, NotationContext } from './notation.ts';
import { ControlsContext } from './offered-controls.ts';
import type { Selection } from './ring.tsx';
import { leaderOf } from './timeline.ts';

const shownEntries = 40;
/**
 * So many entries have room side by side. A log that grows becomes narrower in these steps, and not with each entry.
 */
const rooms = [7, 10, 14];

interface LogsProps {
  readonly picture: Picture;
  /** Adds an empty column after the longest log, where the nextIndex of an up-to-date follower points. */
  readonly hasSpareColumn?: boolean;
  /** Further names of the logs, by member. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** The index of an entry that violates a rule. It is scrolled into view, and differing commands in it are marked. */
  readonly violated?: number | undefined;
  /** Selects the entries to mark as retries of a client. */
  readonly isRetry?: (entry: EntryRecord) => boolean;
  readonly selection: Selection;
  readonly onSelect: (selection: Selection) => void;
}

/** The log that the others should come to: the leader's, or else the longest of those with the latest last term. */
function referenceLog(picture: Picture): LogPicture | null {
  const logs = [...picture.members.values()].map(({ log }) => log);
  const lastTerm = (log: LogPicture): number => termIn(log, lastOf(log)) ?? 0;
  const best = logs.sort((one, other) => lastTerm(other) - lastTerm(one) || lastOf(other) - lastOf(one))[0];
  return leaderOf(picture)?.log ?? best ?? null;
}

/** Returns whether two members show different commands in entries with this index and the same term. */
function hasRivalCommands(members: readonly MemberPicture[], index: number): boolean {
  const entries = members.flatMap(({ log }) => log.entries[index - log.start.index - 1] ?? []);
  const printed = entries.filter(({ text }) => text !== undefined);
  return printed.some((one) => printed.some((other) => one.term === other.term && one.text !== other.text));
}

/** Centres a column in the part of the table that the members' names leave free. */
function scrollToColumn(region: HTMLElement, column: number): void {
  const headers = region.querySelectorAll('thead th');
  const names = headers[0]?.getBoundingClientRect();
  const target = headers[column + 1]?.getBoundingClientRect();
  if (names === undefined || target === undefined) return;
  const { left, right } = region.getBoundingClientRect();
  region.scrollBy({ left: (target.left + target.right - (left + names.width + right)) / 2 });
}

export const Logs: NamedExoticComponent<LogsProps> = memo(function Logs({
  picture,
  hasSpareColumn = false,
  labels,
  violated,
  isRetry,
  selection,
  onSelect,
}: LogsProps): ReactElement {
  const notation = useContext(NotationContext);
  const canFollow = useContext(ControlsContext).has('rest');
  const members = [...picture.members.values()];
  const end = Math.max(1, ...members.map(({ log }) => lastOf(log) + (hasSpareColumn ? 1 : 0)));
  const last = violated === undefined ? end : Math.min(end, Math.max(shownEntries, violated + shownEntries / 2));
  const first = Math.max(1, last - shownEntries + 1);
  const disputed = violated !== undefined && hasRivalCommands(members, violated) ? violated : undefined;
  const region = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (region.current !== null && violated !== undefined) scrollToColumn(region.current, violated - first);
  }, [violated, first, picture]);
  const indexes = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  const reference = referenceLog(picture);
  const leader = leaderOf(picture);
  // What the leader knows of another one.
  const known = (member: MemberPicture): ProgressPicture | undefined =>
    leader === member || !notation.has('progress') ? undefined : leader?.progress.get(member.id);
  const chosen = selection?.kind === 'entry' ? selection.index : null;
  // A configuration is about three times as wide as a command.
  const configurations =
    reference?.entries.slice(-shownEntries).filter(({ kind }) => kind === 'configuration').length ?? 0;
  const room = rooms.find((count) => indexes.length + 2 * configurations <= count) ?? rooms.at(-1);
  const hasStates = notation.has('states') && members.some(({ appliedState }) => appliedState !== undefined);
  return (
    <div
      ref={region}
      className={hasStates ? 'logs with-states' : 'logs'}
      role="region"
      aria-label="Logs"
      tabIndex={0}
      style={{ '--members': members.length, '--entries': room } as CSSProperties}
    >
      <table>
        <thead>
          <tr>
            <th scope="col">
              <span className="for-readers">Member</span>
            </th>
            {indexes.map((index) => (
              <th key={index} scope="col" className={chosen === index || violated === index ? 'chosen' : undefined}>
                {canFollow ? (
                  <button
                    type="button"
                    title="Follow this entry"
                    onClick={() => {
                      onSelect({ kind: 'entry', index, term: (reference && termIn(reference, index)) ?? 0 });
                    }}
                  >
                    {index}
                  </button>
                ) : (
                  <span className="index">{index}</span>
                )}
              </th>
            ))}
            {hasStates && (
              <th scope="col" className="applied-state">
                <span>State</span>
              </th>
            )}
          </tr>
        </thead>
        <tbody>
          {members.map((member) => (
            <tr key={member.id} className={member.condition}>
              <th
                scope="row"
                title={letterOf(member.id)}
                aria-label={shortNameOf(member.id) === letterOf(member.id) ? undefined : letterOf(member.id)}
                className={
                  member.role === 'leader' && member.condition === 'running' && notation.has('roles')
                    ? 'crowned'
                    : undefined
                }
              >
                {shortNameOf(member.id)}
                {labels?.[member.id] !== undefined && <span className="log-label">{` ${labels[member.id]}`}</span>}
              </th>
              <Entries
                first={first}
                last={last}
                log={member.log}
                commit={member.commit}
                applied={member.applied}
                durable={member.durable}
                reference={notation.has('conflicts') ? reference : null}
                disputed={disputed}
                isRetry={isRetry}
                match={known(member)?.match}
                next={known(member)?.next}
                name={letterOf(member.id)}
                leader={letterOf(leader?.id ?? member.id)}
              />
              {hasStates && <AppliedState member={member} />}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
});

function AppliedState({ member }: { readonly member: MemberPicture }): ReactElement {
  const { condition, applied, appliedState = '' } = member;
  const isDown = condition === 'gone' || condition === 'starting';
  const text = isDown ? 'down' : appliedState || 'empty';
  return (
    <td className="applied-state" title={isDown ? undefined : `State after entry ${applied}: ${text}`}>
      <span className={text === appliedState ? undefined : 'none'}>{text}</span>
    </td>
  );
}

interface EntriesProps {
  readonly first: number;
  readonly last: number;
  readonly log: LogPicture;
  readonly commit: number;
  readonly applied: number;
  readonly durable: number;
  readonly reference: LogPicture | null;
  /** The index at which the members have different commands. */
  readonly disputed: number | undefined;
  readonly isRetry: LogsProps['isRetry'];
  /** What the leader knows of this log, if it keeps one of another member. */
  readonly match: number | undefined;
  readonly next: number | undefined;
  readonly name: string;
  readonly leader: string;
}

/** The entries of one member. They change more rarely than all the rest that a picture holds. */
const Entries = memo(function Entries(props: EntriesProps): ReactElement {
  const { first, last, log, commit, applied, durable, reference, disputed, match, next, name, leader } = props;
  const notation = useContext(NotationContext);
  const cellOf = (index: number): ReactElement => {
    const entry = log.entries[index - log.start.index - 1];
    const marks = [match === index ? 'match' : '', next === index ? 'next' : ''].join(' ');
    const title = [
      match === index ? `matchIndex: ${leader} knows that the log of ${name} matches up to here` : '',
      next === index ? `nextIndex: ${leader} sends this entry next` : '',
    ];
    if (entry === undefined) {
      const isGone = index <= log.start.index;
      const text = isGone ? 'in the snapshot' : '';
      return (
        <Cell key={index} className={`${isGone ? 'compacted' : 'empty'} ${marks}`} title={lines([text, ...title])} />
      );
    }
    const isConflict = reference !== null && (termIn(reference, index) ?? entry.term) !== entry.term;
    const isRetry = props.isRetry?.(entry) === true;
    const hasStages = notation.has('entry-stages');
    const isOpen = notation.has('commitment') && index > Math.max(commit, applied);
    const isVolatile = hasStages && index > durable;
    const stage = hasStages && index <= applied ? 'applied' : 'committed';
    const facts = [
      isOpen ? 'open' : hasStages ? stage : '',
      isVolatile ? 'volatile' : '',
      isConflict ? 'conflict' : '',
      index === disputed ? 'disputed' : '',
      notation.has('commit-index') && index === commit ? 'last-committed' : '',
    ];
    const words = [
      `entry ${index}${notation.has('terms') ? ` of term ${entry.term}` : ''}: ${entryText(entry)}`,
      isOpen ? 'not known to be committed' : notation.has('commitment') ? stage : '',
      isRetry ? 'a retry: the client had no result for its earlier attempt' : '',
      isVolatile ? 'not on disk yet' : '',
      index === disputed ? 'the servers have different commands here' : '',
      isConflict ? 'conflicts with the leader’s log' : '',
    ];
    return (
      <Cell
        key={index}
        className={`entry ${colourClass(notation, entry.term)} ${facts.join(' ')} ${marks}`}
        title={lines([...words, ...title])}
        term={notation.has('terms') ? entry.term : undefined}
        what={entryText(entry)}
        isRetry={isRetry}
      />
    );
  };
  return <>{Array.from({ length: last - first + 1 }, (_, i) => cellOf(first + i))}</>;
});

const lines = (texts: readonly string[]): string => texts.filter(Boolean).join('\n');

const Cell = memo(function Cell({
  className,
  title,
  term,
  what,
  isRetry = false,
}: {
  readonly className: string;
  readonly title: string;
  readonly term?: number | undefined;
  readonly what?: string;
  readonly isRetry?: boolean;
}): ReactElement {
  return (
    <td className={className} title={title}>
      {what !== undefined && (
        <>
          {term !== undefined && <span className="term">{term}</span>}
          <span className="what">{what}</span>
          {isRetry && <span className="retry">retry</span>}
        </>
      )}
    </td>
  );
});
