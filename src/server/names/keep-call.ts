/**
 * `POST /keep` at the owner of a name: a page registers its group with the server. The invite is encrypted to the
 * server's key, so a proxy that terminates TLS cannot read it.
 */
import { RaftError } from '../../errors.ts';
import { openFromPage, type ServerKey } from '../../features/server-client/server-public-key.ts';
import { accessKindOf } from '../../identity/derived-keys.ts';
import { decodeInvite, type DecodedInvite } from '../../identity/invite.ts';
import type { ServerCore } from '../hosting/server-core.ts';
import { invalidRequest, type PageRequest, type PageResponse, refusal as refuse } from './page-requests.ts';

const statuses = {
  'too-many-groups': 403,
  full: 413,
  invalid: 400,
  recovering: 503,
  'one-group': 409,
  deleted: 410,
} as const;

/** @param key the key that the invite is encrypted to, if the name accepts more than one */
export async function keep(
  core: ServerCore,
  { visitor, body }: PageRequest,
  key: ServerKey = core.key,
): Promise<PageResponse> {
  // A page of the backend's group registers it again only to learn whether the server still has it.
  if (visitor.account?.role === 'reader' && !core.deps.index.hasBackendGroup) {
    return refuse(403, 'read-only', 'an account with the role reader may not register groups');
  }
  let invite: DecodedInvite;
  try {
    invite = decodeInvite(new TextDecoder().decode(await openFromPage(key, body)));
  } catch (error) {
    const isSealed = error instanceof RaftError && error.code === 'INVALID_INVITE';
    return invalidRequest(
      isSealed ? error.message : "the invite was not sealed for this server: check the key in the server's address",
    );
  }
  if (accessKindOf(invite.access) !== 'full')
    return invalidRequest('a server cannot vote with a read-only invite: send one with write access');
  const refusal = await core.keep(invite, visitor.owner);
  return refusal === null ? { status: 204 } : { status: statuses[refusal.code], json: refusal };
}
