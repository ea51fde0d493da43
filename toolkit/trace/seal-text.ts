/** Labels the entries that upgrade or seal a group, which would otherwise look like commands without content. */
import type { Entry } from '../../src/core/types.ts';
import { decodeHeader, decodePayload } from '../../src/machine/log/log-command.ts';
import { isFence } from '../../src/machine/log/seal-entries.ts';
import { decodeTerms } from '../../src/machine/environment/seal.ts';

/** Returns a text such as `version 1`, `fence` or `seal: version 1, UTC, de-DE`; undefined for any other entry. */
export function sealText({ kind, data }: Entry): string | undefined {
  if (kind !== 'command') return undefined;
  try {
    const { session, payloadAt } = decodeHeader(data);
    const payload = decodePayload(data, payloadAt);
    if (isFence(session, payload)) return 'fence';
    if (payload.kind !== 'upgrade') return undefined;
    if (payload.terms === undefined) return `version ${payload.version}`;
    const { timeZone, locale } = decodeTerms(payload.terms);
    return `seal: version ${payload.version}, ${timeZone}, ${locale}`;
  } catch {
    // The entries of a bare Raft core have any form.
    return undefined;
  }
}
