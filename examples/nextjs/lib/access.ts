/** The checks at the start of each page and server action. */
import { headers } from 'next/headers';
import { notFound, redirect } from 'next/navigation';
import { getBackend } from './backend.ts';
import { roleOf } from './members.ts';
import type { User } from './sessions.ts';

/** Returns the signed-in user, or redirects to the sign-in page, which continues to `board`. */
export async function requireUser(board?: string): Promise<User> {
  const request = await headers();
  const user = await getBackend().sessions.userOf(request);
  return user ?? redirect(board === undefined ? '/sign-in' : `/sign-in?board=${encodeURIComponent(board)}`);
}

/** Returns the signed-in user with their role on a board. Responds with 404 if they have none. */
export async function requireMember(board: string): Promise<User & { readonly role: string }> {
  const user = await requireUser(board);
  return { ...user, role: (await roleOf(getBackend().database, board, user.id)) ?? notFound() };
}
