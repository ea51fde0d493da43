/** Lists a board's commands from the SQL table, without opening the group. */
import Link from 'next/link';
import { requireMember } from '@/lib/access';
import { getBackend } from '@/lib/backend';
import type { Command } from '@/lib/poker';

interface Row {
  readonly id: number;
  readonly name: string | null;
  readonly command: Command | { readonly op: 'resync' };
  readonly at: Date;
}

function describe({ name, command }: Row, isSecret: boolean): string {
  switch (command.op) {
    case 'start':
      return `${name} started “${command.story}”`;
    case 'vote':
      return `${name} played ${isSecret ? 'a card' : command.card}`;
    case 'reveal':
      return `${name} revealed the cards`;
    case 'resync':
      return 'The board was restored';
  }
}

export default async function History({ params }: PageProps<'/boards/[board]/history'>) {
  const { board } = await params;
  await requireMember(board);
  const { rows } = await getBackend().database.query<Row>(
    `SELECT commands.id, name, command, at FROM commands LEFT JOIN users ON users.id = user_id
     WHERE board = $1 ORDER BY commands.id`,
    [board],
  );
  // The cards of the current round stay face down.
  const roundStart = rows.findLastIndex(({ command }) => command.op !== 'vote');
  return (
    <>
      <div className="row spread">
        <h1>History</h1>
        <Link href={`/boards/${board}`}>Back to the board</Link>
      </div>
      <ol className="panel history">
        {rows.map((row, index) => (
          <li key={row.id}>
            <span>{describe(row, index > roundStart)}</span>
            <small>{row.at.toISOString().slice(0, 19).replace('T', ' ')} UTC</small>
          </li>
        ))}
      </ol>
    </>
  );
}
