/**
 * The phrases by which pages tell apart a server's refusals that share a code. They are a wire format: released pages
 * search the messages for them, so none may change, or appear in another message with that code. A new distinction gets
 * a field in the response, and no phrase. `docs/internals/wire-format.md` has the code and meaning of each.
 */
export const refusalPhrases = {
  expired: 'expired',
  replaced: 'was replaced',
  notRestored: 'has not restored',
  recovering: 'is recovering the group',
  otherKey: 'not sealed for this server',
  siteQuota: 'daily quota',
  addressQuota: 'maxDailyRequestsPerAddress',
} as const;
