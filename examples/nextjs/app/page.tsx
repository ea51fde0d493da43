import Link from 'next/link';
import { requireUser } from '@/lib/access';
import { getBackend } from '@/lib/backend';
import { createBoard } from './actions';
import { SignOutButton } from './sign-out-button';

export default async function Home() {
  const user = await requireUser();
  const { rows: boards } = await getBackend().database.query<{ id: string; title: string }>(
    "SELECT id, title FROM boards JOIN members ON board = id WHERE user_id = $1 AND role = 'facilitator' ORDER BY title",
    [user.id],
  );
  return (
    <section className="panel narrow">
      <div className="row spread">
        <h1>Hello, {user.name}</h1>
        <SignOutButton server={getBackend().flotilla.address()} />
      </div>
      <p>Create a board, and send its address to your team.</p>
      <form action={createBoard} className="row">
        <input
          name="title"
          aria-label="Board title"
          placeholder="Sprint 12"
          pattern=".{0,60}"
          title="At most 60 characters"
          required
        />
        <button className="primary">Create board</button>
      </form>
      <ul>
        {boards.map(({ id, title }) => (
          <li key={id}>
            <Link href={`/boards/${id}`}>{title}</Link>
          </li>
        ))}
      </ul>
    </section>
  );
}
