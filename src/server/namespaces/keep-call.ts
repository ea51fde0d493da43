/**
 * `POST /keep` at the owner of a namespace: a page registers its group with the server. The invite is encrypted to the
 * server's key, so a proxy that terminates TLS cannot read it.
 */
import { RaftError } from '../../errors.ts';
import { noInviteKey } from '../../features/access-control/keys/invite-key.ts';
import { openFromPage, type ServerKey } from '../../features/server-client/server-public-key.ts';
import { accessKindOf } from '../../identity/derived-keys.ts';
import { decodeInvite, type DecodedInvite } from '../../identity/invite.ts';
import type { PersonId } from '../../ids.ts';
import { refusalPhrases } from '../../transport/refusal-phrases.ts';
import { accountAccess } from '../hosting/recovery/recovery-access.ts';
import type { ServerCore } from '../hosting/server-core.ts';
import type { ServerDeps } from '../hosting/groups/server-deps.ts';
import type { Account } from './account.ts';
import { invalidRequest, type PageRequest, type PageResponse, refusal as refuse } from './page-requests.ts';

const statuses = {
  'too-many-groups': 403,
  full: 413,
  invalid: 400,
  recovering: 503,
  unavailable: 503,
  'one-group': 409,
  deleted: 410,
} as const;

/** Refuses an account that cannot bring back a group which the server lacks (O2). */
async function checkAccount(
  { index, expired, settings }: ServerDeps,
  { user, role }: Account,
  { group, key }: DecodedInvite,
): Promise<PageResponse | null> {
  if (group === expired.group?.id) {
    if (accountAccess(await expired.table(), { user: user as PersonId, role }) === 'writer') return null;
    return refuse(403, 'read-only', 'it has expired, and only a user with write access can bring it back');
  }
  // Such a link admits only the host key that was lost with the database. The group would just take the namespace.
  if (key !== noInviteKey || (settings.name ?? '') === '' || !(await index.isEmpty())) return null;
  expired.reportReplaced(group);
  return refuse(409, 'no-group', 'the server has no record of it');
}

/** @param key the key that the invite is encrypted to, if the namespace accepts more than one */
export async function keep(
  core: ServerCore,
  { visitor, body }: PageRequest,
  key: ServerKey = core.key,
): Promise<PageResponse> {
  // A page of the backend's group registers it again only to learn whether the server still has it.
  if (visitor.account?.role === 'reader' && !core.deps.index.isBackendName) {
    return refuse(403, 'read-only', 'an account with the role reader may not register groups');
  }
  let invite: DecodedInvite;
  try {
    invite = decodeInvite(new TextDecoder().decode(await openFromPage(key, body)));
  } catch (error) {
    const isDecrypted = error instanceof RaftError && error.code === 'INVALID_INVITE';
    return invalidRequest(
      isDecrypted ? error.message : `the invite was ${refusalPhrases.otherKey}: check the key in the server's address`,
    );
  }
  if (accessKindOf(invite.access) !== 'full')
    return invalidRequest('a server cannot vote with a read-only invite: send one with write access');
  const denial = visitor.account && (await checkAccount(core.deps, visitor.account, invite));
  if (denial) return denial;
  const refusal = await core.keep(invite, visitor.owner);
  return refusal === null ? { status: 204 } : { status: statuses[refusal.code], json: refusal };
}
