/** The History dialog: chooses and reads one of the earlier versions that this browser has kept. */
import type { GroupHistory, HistoryEntry } from 'flotilla';
import { useEffect, useState } from 'react';
import { z } from 'zod';
import { type Board, type ColumnId, columnRules } from './board.ts';
import { Dialog } from './dialogs.tsx';
import { Differences } from './differences.tsx';
import { ErrorBoundary } from './failure.tsx';
import { sentenceOf, useGroup } from './group.ts';

/** A blocked page has no current board to compare with or to change, but it can still read earlier ones. */
type Props = { isBlocked: boolean };

const timeFormat = new Intl.DateTimeFormat(undefined, {
  month: 'short',
  day: 'numeric',
  hour: 'numeric',
  minute: 'numeric',
  second: 'numeric',
});

export function History({ isBlocked }: Props) {
  return (
    <Dialog label="History">
      <div className="history" data-reload-safe>
        <Versions isBlocked={isBlocked} />
        <small>Each browser keeps its own versions.</small>
      </div>
    </Dialog>
  );
}

function Versions({ isBlocked }: Props) {
  const group = useGroup();
  const [entries, setEntries] = useState<readonly HistoryEntry[]>();
  const [error, setError] = useState<unknown>();
  const [chosen, setChosen] = useState<number>();
  useEffect(() => void group.history.list().then(setEntries, setError), [group]);

  if (error !== undefined) return <p role="alert">{sentenceOf(error)}</p>;
  if (!entries) return <p>Loading…</p>;
  if (entries.length === 0) return <p>This browser has no earlier version of the board yet.</p>;

  // The newest version is usually the board as it is.
  const at = chosen ?? entries[isBlocked || entries.length === 1 ? 0 : 1].at;
  return (
    <>
      <select aria-label="Version" value={at} onChange={({ target }) => setChosen(Number(target.value))}>
        {entries.map((entry) => (
          <option key={entry.at} value={entry.at}>
            {timeFormat.format(entry.at)}
            {entry.isBeforeLoss && ' · before a removal'}
          </option>
        ))}
      </select>
      <Version key={at} at={at} isBlocked={isBlocked} />
    </>
  );
}

/** What a board of any release needs in order to be shown. */
const outlineSchema = z.object({
  title: z.string(),
  columns: z.record(z.string(), z.array(z.object({ id: z.string(), text: z.string() }))),
});
type Outline = z.infer<typeof outlineSchema>;
type Reading = { kind: 'migrated'; board: Board } | { kind: 'raw'; board: Outline } | { kind: 'unreadable' };

async function read(history: GroupHistory<Board>, at: number): Promise<Reading> {
  try {
    const board = await history.read({ at });
    outlineSchema.parse(board);
    return { kind: 'migrated', board };
  } catch {
    // The version is from a newer release, or its migration throws or returns no board.
    const raw = outlineSchema.safeParse(await history.readRaw({ at }).catch(console.warn));
    return raw.success ? { kind: 'raw', board: raw.data } : { kind: 'unreadable' };
  }
}

function Version({ at, isBlocked }: Props & { at: number }) {
  const group = useGroup();
  const [reading, setReading] = useState<Reading>();
  useEffect(() => void read(group.history, at).then(setReading), [group, at]);

  if (!reading) return <p>Loading…</p>;
  if (reading.kind === 'unreadable') return <p role="alert">This version cannot be read. Choose another one.</p>;
  const contents = <Contents board={reading.board} />;
  if (reading.kind === 'raw' || isBlocked) return contents;
  // A wrong migration can leave a board that cannot be compared.
  return (
    <ErrorBoundary fallback={contents}>
      <Differences earlier={reading.board} />
    </ErrorBoundary>
  );
}

function Contents({ board }: { board: Outline }) {
  return (
    <>
      <p>You can read and copy this version, but this page cannot bring it back now.</p>
      <section className="rows" aria-label="Earlier board" tabIndex={0}>
        <h3>{board.title}</h3>
        {Object.entries(board.columns).map(([column, cards]) => (
          <ul key={column}>
            {cards.map(({ id, text }) => (
              <li key={id}>
                {text} <small>{columnRules[column as ColumnId]?.name ?? column}</small>
              </li>
            ))}
          </ul>
        ))}
      </section>
    </>
  );
}
