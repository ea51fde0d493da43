/** A server whose `authorize` reads the token `ROLE:USER`, and browsers that sign in to it. */
import { expect, onTestFinished } from 'vitest';
import type { Group } from '../../../src/group/group.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openRoom } from '../../../src/node/index.ts';
import type { ServerOptions } from '../../../src/server/index.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { signedNotesBy, type SignedNote } from '../../released/server-groups.ts';
import { type Mounted, polling } from '../mounted.ts';

export const notes: ReturnType<typeof signedNotesBy> = signedNotesBy(defineMachine);
export const board: { readonly name: string; readonly machine: typeof notes } = { name: 'board', machine: notes };
export type Notes = Group<readonly SignedNote[], string, number>;

export const withAccounts: ServerOptions = {
  authorize(request) {
    const token = decodeURIComponent(request.headers.get('authorization')?.slice('Bearer '.length) ?? '');
    const [role = '', user] = token.split(':');
    return user === undefined ? token !== 'nobody' : { user, role, name: user.toUpperCase() };
  },
};

export const newBrowser = async (): Promise<MemoryDatabase> => new MemoryDatabase(await makeIdentity());

type Extra = Partial<Parameters<typeof openRoom<readonly SignedNote[], string, number>>[0]>;

/** Opens the board with a token such as `editor:ann`, by default in a new browser. */
export async function signIn({ flotilla }: Mounted, token: string | (() => string), extra: Extra = {}): Promise<Notes> {
  const group = await openRoom({
    ...board,
    database: await newBrowser(),
    token: () => encodeURIComponent(typeof token === 'string' ? token : token()),
    server: flotilla.address(extra.name ?? board.name),
    ...extra,
  });
  onTestFinished(() => group.close());
  return group;
}

export const stopsWith = (group: Notes, code: string): Promise<void> =>
  expect.poll(() => group.status().stopped?.code, polling).toBe(code);

export const hasRole = (group: Notes, role: string): Promise<void> =>
  expect.poll(() => group.me?.role, polling).toBe(role);
