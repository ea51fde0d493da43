/** The reasons why one host refuses to admit another. Both sides see the same reason. */

export const refusalReasons = [
  /** The peer's release is too old for a group, or it uses another major version of the wire format. */
  'version',
  /** The peer's signature does not match its key, or the key is not the expected one. */
  'wrong-key',
  /** The peer's proof was replayed from another handshake. */
  'replayed-handshake',
  /** The two ends see different certificates, so the connection is being intercepted. */
  'swapped-fingerprint',
  /**
   * The peer does not know the group's secret, claims more access than its secret grants, or is a device that an
   * access-controlled group has not admitted.
   */
  'no-secret',
  /** The member was removed from the group. Its host may rejoin as a new member. */
  'removed-incarnation',
  /** The host's key is banned, under every member id. */
  'banned-key',
  /** The peer has read-only access, but tried to write or vote. */
  'read-only',
  /** The peer sent a message before authentication was complete. */
  'too-early',
  /** The peer sent an invalid message, or exceeded the rate limit for link control frames. */
  'malformed',
  /** The peer did not complete the handshake in time. */
  'handshake-timeout',
  /**
   * The refusing host does not have the group open, or cannot admit hosts to it now. Also used if a forced recovery has
   * left the two hosts with different generations of the group.
   */
  'no-such-group',
  /** The peer's invite is revoked, expired or used up. */
  'invite-ended',
  /** The peer follows a forced recovery by a user who was not authorized to perform it. Since wire format 1.3. */
  'recovered-twice',
  /** The peer is an account's device, and `authorize` has not returned that user. Since wire format 1.7. */
  'other-user',
] as const;

/** Why one host refused to admit another. Reported by `group.diagnose()`. */
export type RefusalReason = (typeof refusalReasons)[number];

export class RefusalError extends Error {
  override readonly name = 'Refusal';
  readonly reason: RefusalReason;

  constructor(reason: RefusalReason, message: string) {
    super(message);
    this.reason = reason;
  }
}
