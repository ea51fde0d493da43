/** A page's side of the binding of its server link to the result of `authorize` (G5). The server enforces it. */
import type { OwnerStatus } from '../../group/group-init.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import { otherUserError } from '../../host/other-user.ts';
import type { RefusalNotice } from '../../transport/transport.ts';

/** How long a stored group waits for the server before it opens as it would offline. */
export const storedTimeoutMs = 5000;

/** The options of the calls that ask the server for the user themselves, before they open the group. */
export const signInCalls: WeakSet<object> = new WeakSet();

export class AccountBinding implements GroupFeature {
  readonly #context: FeatureContext;
  /** Ends the wait of `whenReady`; null while it does not wait. */
  #endWait: (() => void) | null = null;
  #hasStartedCheck = false;

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  get #hasAccount(): boolean {
    const { record, machine } = this.#context;
    return record.account !== undefined && machine.hasPeople !== undefined;
  }

  get #isLinked(): boolean {
    return [...this.#context.attachment.connections.links].some(({ link }) => link.isServerLink === true);
  }

  /** Waits for the server's decision, so that another user neither sees the stored state nor adds to the outbox. */
  async whenReady(): Promise<void> {
    const { options, platform, replicas } = this.#context;
    if (!this.#hasAccount || signInCalls.has(options) || replicas.isStopped()) return;
    const stopTimer = platform.clock.after(storedTimeoutMs, () => this.#endWait?.());
    await new Promise<void>((resolve) => {
      this.#endWait = resolve;
      this.onGroupChanged();
    });
    stopTimer();
    this.#endWait = null;
  }

  onGroupChanged(): void {
    if (this.#endWait === null) return;
    const { signaling, problem } = this.#context.attachment.signaling;
    const hasFailed = signaling !== 'connected' && problem !== undefined;
    if (hasFailed) this.#endWait();
    else if (this.#isLinked && !this.#hasStartedCheck) this.#checkUser();
  }

  /**
   * The server accepts the user to whom the browser has moved, even if that user's `openRoom` has yet to delete the
   * previous user's store. Only the current state shows this.
   */
  #checkUser(): void {
    const { platform, replicas, features } = this.#context;
    this.#hasStartedCheck = true;
    const decide = (isCurrent: boolean): void => {
      const hasOtherUser = features.some((feature) => feature.hasOtherUser?.() === true);
      if (isCurrent && hasOtherUser) replicas.networked.stop(otherUserError());
      this.#endWait?.();
    };
    // Both steps are deferred, because the member may be in mid-step.
    platform.clock.defer(() => {
      try {
        replicas.networked.member.read(({ kind }) => platform.clock.defer(() => decide(kind === 'ready')));
      } catch {
        // A member that has halted or stopped has no current state, and accepts no command.
        decide(false);
      }
    });
  }

  onPeerConnected(): void {
    this.onGroupChanged();
  }

  onRefused({ by, peer, reason }: RefusalNotice): void {
    const { attachment, replicas } = this.#context;
    if (by !== 'them' || peer !== attachment.signalingControl?.shared?.member.host) return;
    if (reason === 'other-user') replicas.networked.stop(otherUserError());
    this.#endWait?.();
  }

  status(): Pick<OwnerStatus, 'needsServerLink'> {
    if (!this.#hasAccount || this.#isLinked) return {};
    const { member, lastSeen } = this.#context.replicas.networked;
    const leader = member.components.raft.contact?.leader;
    return { needsServerLink: member.proposals.length > 0 && leader !== undefined && lastSeen.wasServer(leader) };
  }

  close(): void {
    this.#endWait?.();
  }
}
