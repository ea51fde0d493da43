/**
 * Opens this host's member by a personal link. A stored member may have been removed while it was closed, and learns of
 * that only by connecting. Its stop records the removal, so that the next attempt enrols the browser.
 */
import { RaftError } from '../errors.ts';
import type { VisitRequest } from './feature-context.ts';
import type { AnyGroup } from './feature.ts';
import type { GroupOpener } from './group-opener.ts';

/** How long a stored member waits to hear whether it is still admitted. It must also open offline. */
const admissionWaitMs = 10_000;
/** A member can learn first of a recovery, and then of its removal. */
const maxAttempts = 3;

const isOutdated = (error: unknown): error is RaftError =>
  error instanceof RaftError && ['REMOVED', 'INVITE_ENDED', 'RECOVERED'].includes(error.code);

export async function joinByPersonalLink(opener: GroupOpener, visit: VisitRequest): Promise<AnyGroup> {
  const { host, request, invite, call } = visit;
  let removed: AnyGroup | undefined;
  for (let attempt = 1; ; attempt++) {
    const mayRetry = (error: unknown): error is RaftError => attempt < maxAttempts && isOutdated(error);
    const own = await host.groups.features.visit(visit);
    const group = await opener.join(request, own).catch((error: unknown) => {
      if (mayRetry(error)) return null;
      throw error;
    });
    if (group === null) continue;
    if (own === invite) await group.barrier({ signal: call.signal, timeoutMs: admissionWaitMs }).catch(() => undefined);
    const { stopped } = group.control.replica().member;
    if (!mayRetry(stopped)) {
      if (removed) group.control.proposing.inherit(removed.control.proposing);
      return group;
    }
    // After a recovery, the next member restores the commands itself.
    if (stopped.code !== 'RECOVERED') removed ??= group;
    group.close();
  }
}
