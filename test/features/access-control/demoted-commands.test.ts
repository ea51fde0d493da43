/** The commands that a user has pending when it is demoted to reader get an outcome, despite the readers' limits. */
import { expect, test } from 'vitest';
import type { RaftError } from '../../../src/errors.ts';
import { Browsers, type Sayings } from './browsers.ts';

/** Proposes the commands in a browser that is offline while it is demoted. Returns their error codes. */
async function outcomesAfterDemotion(commands: readonly string[]): Promise<readonly unknown[]> {
  const browsers = new Browsers();
  const [owner, editor] = (await browsers.users(2)) as [Sayings, Sayings];
  browsers.network.disconnect(browsers.host(0), browsers.host(1));
  const outcomes = commands.map((command) => editor.propose(command, { timeoutMs: 200_000 }));
  const codes = Promise.all(outcomes.map((outcome) => outcome.catch((error: unknown) => (error as RaftError).code)));
  await browsers.outcome(owner.users.setRole(browsers.user(1), 'reader'));
  // The limits do not apply while the browser is a voter (P17).
  await browsers.until(() => owner.members.list.filter(({ kind }) => kind === 'voter').length === 1, 'one voter', 100);
  browsers.network.connect(browsers.host(0), browsers.host(1));
  const result = await browsers.outcome(codes, 100);
  expect([owner.state, editor.pending]).toEqual([[], []]);
  return result;
}

test.each([
  ['a command above the size limit, and the one after it', ['x'.repeat(5000), 'small']],
  ['more commands than one burst', Array.from({ length: 25 }, (_, i) => `${i}`)],
])('a demoted user gets NOT_ALLOWED for %s', async (_, commands) => {
  expect(await outcomesAfterDemotion(commands)).toEqual(commands.map(() => 'NOT_ALLOWED'));
});
