/** Shows how an earlier version differs from the board, and brings back what the user picks. */
import { useUsers } from 'flotilla/react';
import { useMemo, useRef, useState } from 'react';
import { type Board, columnRules, type Command } from './board.ts';
import { sentenceOf, useGroup, useReplicated } from './group.ts';
import { differences, restore } from './restore.ts';
import { firstColumn } from './retry.ts';
import { useSync } from './sync.ts';

const firstRows = 100;

const count = (number: number, noun: string) => `${number.toLocaleString()} ${noun}${number === 1 ? '' : 's'}`;

export function Differences({ earlier }: { earlier: Board }) {
  const group = useGroup();
  const { submit } = useSync();
  const [isBusy, setBusy] = useState(false);
  const [report, setReport] = useState('');
  const reportElement = useRef<HTMLParagraphElement>(null);

  async function bringBack(commands: Command[]) {
    reportElement.current?.focus(); // the button is about to go
    setBusy(true);
    setReport(`Bringing back ${count(commands.length, 'item')}. Keep this page open…`);
    const { displaced, errors } = await restore(
      commands,
      () => group.optimistic,
      (command) => submit(command, { quiet: true }).error,
    );
    const sentences = [
      errors.length < commands.length && `Brought back ${count(commands.length - errors.length, 'item')}.`,
      displaced > 0 && `A column is full, so ${count(displaced, 'card')} went to ${columnRules[firstColumn.to].name}.`,
      errors.length > 0 && `Could not bring back ${count(errors.length, 'item')}.`,
      ...new Set(errors.map(sentenceOf)),
    ];
    setReport(sentences.filter(Boolean).join(' '));
    setBusy(false);
  }

  return (
    <>
      <p ref={reportElement} role="status" tabIndex={-1}>
        {report}
      </p>
      {!isBusy && <Choices earlier={earlier} onSubmit={bringBack} />}
    </>
  );
}

function Choices({ earlier, onSubmit }: { earlier: Board; onSubmit: (commands: Command[]) => void }) {
  const board = useReplicated(undefined, { optimistic: true });
  const isViewer = useUsers().me?.role === 'reader';
  const all = useMemo(() => differences(board, earlier), [board, earlier]);
  // Removed cards start ticked, because they overwrite nothing. What changes while the user chooses starts unticked.
  const [ticks, setTicks] = useState(() => new Map(all.map(({ key, command }) => [key, command.op === 'add'])));
  const [rows, setRows] = useState(firstRows);
  const ticked = all.filter(({ key }) => ticks.get(key));
  const hasAll = ticked.length === all.length;

  if (all.length === 0) return <p>The board has everything from this version.</p>;
  return (
    <>
      <p>
        This version has {count(all.length, 'difference')}.{' '}
        {isViewer ? 'Only an editor can bring something back.' : 'Newer cards will stay.'}
      </p>
      <section className="rows" aria-label="Differences" tabIndex={0}>
        <ul>
          {all.slice(0, rows).map(({ key, text, detail }) => (
            <li key={key}>
              <label>
                <input
                  type="checkbox"
                  hidden={isViewer}
                  checked={ticks.get(key) ?? false}
                  onChange={({ target }) => setTicks(new Map(ticks).set(key, target.checked))}
                />
                <span>
                  {text} <small>{detail}</small>
                </span>
              </label>
            </li>
          ))}
        </ul>
        {all.length > rows && <button onClick={() => setRows(Infinity)}>Show all {all.length.toLocaleString()}</button>}
      </section>
      {!isViewer && (
        <div className="tools">
          <button onClick={() => setTicks(new Map(all.map(({ key }) => [key, !hasAll])))}>
            {hasAll ? 'Select none' : 'Select all'}
          </button>
          <button
            className="primary"
            disabled={ticked.length === 0}
            onClick={() => onSubmit(ticked.map(({ command }) => command))}
          >
            Bring back {count(ticked.length, 'item')}
          </button>
        </div>
      )}
    </>
  );
}
