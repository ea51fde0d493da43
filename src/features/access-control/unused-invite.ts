/**
 * Reports a link that has had no effect. An invite only admits new devices, so a browser that has joined before keeps
 * its user and role. The report is derived from the table, and so ends when the user gets the link's role.
 */
import { toBase64Url } from '../../encoding/base64url.ts';
import { warnOnce } from '../../group/ignored-options.ts';
import type { UnusedInvite } from '../../group/users.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { deriveCredentials, isFullAccess } from '../../identity/derived-keys.ts';
import type { DecodedInvite } from '../../identity/invite.ts';
import type { InviteId } from '../../ids.ts';
import { inviteKeys } from './keys/invite-key.ts';
import { tableOf } from './member/access-policy.ts';
import { ranksBelow } from './table/rules.ts';

/** How long a report waits for the group's current table. After that, the stored one decides. */
const catchUpMs = 3000;

const report = (kind: UnusedInvite['kind'], remedy: string, userRemedy: string): UnusedInvite => ({
  kind,
  message: `the invite link was not used, because this browser has joined before and keeps its user and role: ${remedy}`,
  userMessage: `This link was not used, because you have already joined in this browser. ${userRemedy}`,
});

const roleReport = report(
  'role',
  'an owner can call `users.setRole`, or open a valid link in a browser that has not joined',
  'Ask an owner to change your role, or open the link in another browser.',
);
const deviceReport = report(
  'device',
  'to switch users, leave with `users.remove(group.me.id)`, and then open a new device link',
  'Open it in another browser, or leave the group here and then open a new link.',
);
const unknownReport = report(
  'unknown',
  'the invite is not known here, so connect to a member, or have an owner call `users.setRole`',
  'If you need more access, ask an owner to change your role.',
);

/** Returns null for the read-only link from before access control, which grants nothing that a member lacks. */
async function idOf({ group, access, key }: DecodedInvite): Promise<InviteId | null> {
  if (key !== undefined) return toBase64Url((await inviteKeys(group, key)).publicKey) as InviteId;
  if (!isFullAccess(access)) return null;
  return toBase64Url((await deriveCredentials(group, access)).writerPublicKey) as InviteId;
}

/** A link is `unchecked` until the table lists this browser, and is reported only once it is `checked`. */
export class UnusedInviteWatch {
  readonly #context: FeatureContext;
  /** The links that the application has opened in this tab, oldest first. */
  readonly #links = new Map<InviteId, 'unchecked' | 'checking' | 'checked'>();
  readonly #warned = new Set<string>();

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  /** The report about the newest unused link. */
  get current(): UnusedInvite | undefined {
    const checked = [...this.#links].filter(([, state]) => state === 'checked');
    return checked.flatMap(([id]) => this.#reportOf(id) ?? []).at(-1);
  }

  async add(invite: DecodedInvite): Promise<void> {
    const id = await idOf(invite);
    if (id === null || this.#links.has(id)) return;
    this.#links.set(id, 'unchecked');
    this.reconcile();
  }

  reconcile(): void {
    if (this.#links.size === 0 || this.#context.group.me === null) return;
    for (const [id, state] of this.#links) {
      const unused = this.#reportOf(id);
      // A later demotion must not cause a report about a link that granted nothing new.
      if (unused === null) this.#links.delete(id);
      else if (state === 'checked') warnOnce(this.#warned, unused.message);
      else if (state === 'unchecked') void this.#check(id);
    }
  }

  /** The stored table may lack the invite, a promotion, or a removal after which this browser does use the link. */
  async #check(id: InviteId): Promise<void> {
    const { group } = this.#context;
    this.#links.set(id, 'checking');
    await group.barrier({ timeoutMs: catchUpMs }).catch(() => undefined);
    if (this.#links.has(id)) this.#links.set(id, 'checked');
    group.control.changed();
  }

  #reportOf(id: InviteId): UnusedInvite | null {
    const { replicas, platform } = this.#context;
    const table = tableOf(replicas.visible.member);
    const me = table?.authorOf(platform.database.host);
    if (!table || !me || table.user(me.id)?.cameBy === id) return null;
    const invite = table.invite(id);
    if (invite === null) return me.role === 'owner' ? null : unknownReport;
    if (invite.isForDevice) return invite.by === me.id ? null : deviceReport;
    // `openFromUrl` opens the editors' link at each reload of an owner's page.
    return invite.role === me.role || ranksBelow(invite.role, me.role) ? null : roleReport;
  }
}
