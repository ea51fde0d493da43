/** Tests that `flotilla member` keeps a group available while no browser has it open. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';

type Member = ChildProcessByStdio<null, Readable, null>;

function run(directory: string, ...invites: readonly string[]): Member {
  const command = [at('toolkit/bin/cli.ts'), 'member', '--json', '--data', directory, ...invites];
  return spawn(process.execPath, command, { cwd: at(''), stdio: ['ignore', 'pipe', 'inherit'] });
}

interface Event {
  readonly role?: string;
  readonly voters?: number;
}

/** Returns a function that returns the latest event that the member process has logged. */
function lastEventOf({ stdout }: Member): () => Event | undefined {
  let last: Event | undefined;
  createInterface(stdout).on('line', (line) => (last = JSON.parse(line) as Event));
  return () => last;
}

test('after the only tab closes, a new browser gets the state from a `flotilla member` process and can write @long', async ({
  cluster,
  lists,
  profile,
}) => {
  const group = await cluster({ members: 1, isolation: 'browser', ...lists() });
  const [first] = group.members;
  expect(await first.propose('yesterday')).toBe(1);

  const member = run(profile, first.group?.invite ?? '');
  try {
    const last = lastEventOf(member);
    await expect.poll(last).toMatchObject({ role: 'leader', voters: 2 });
    expect(await first.propose('last thing')).toBe(2);
    await first.close();
    await expect.poll(last).toMatchObject({ role: 'leader', voters: 1 });

    const second = await group.join();
    await expect.poll(() => second.state()).toEqual(['yesterday', 'last thing']);
    expect(await second.propose('today')).toBe(3);
  } finally {
    const exit = once(member, 'exit');
    member.kill('SIGTERM');
    expect(await exit).toEqual([0, null]);
  }
});
