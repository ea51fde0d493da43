import { signIn } from '../actions';

export default async function SignIn({ searchParams }: PageProps<'/sign-in'>) {
  const { board = '' } = await searchParams;
  return (
    <section className="panel narrow">
      <h1>Sign in</h1>
      <p className="notice">This is a demo sign-in without a password. Anyone who types your name gets your account.</p>
      <form action={signIn} className="row">
        <input type="hidden" name="board" value={board} />
        <input
          name="name"
          aria-label="Your name"
          placeholder="Your name"
          pattern=".{0,60}"
          title="At most 60 characters"
          required
        />
        <button className="primary">Sign in</button>
      </form>
    </section>
  );
}
