/**
 * Takes the place of access control in a tab whose code has no `may`. If that tab halts in a group with access control,
 * the others still need its vote, but admit it only if it proves its browser's key (C28). It admits everybody itself,
 * because a link grants none of its data (C29).
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { Generation } from '../../identity/group-generation.ts';
import { hostSigner } from '../../identity/host-keys.ts';
import type { GatedSignal, GroupEntry, SignalFilter } from '../../transport/transport.ts';
import { countRecoveries, tokenStatement, writeToken } from './token-fields.ts';

export class HaltedIdentity implements GroupFeature, SignalFilter {
  readonly #context: FeatureContext;
  readonly #generation: () => Generation;
  /** Whether a replica of this tab has halted in a group with access control. */
  #isNeeded = false;

  constructor(context: FeatureContext, generation: () => Generation) {
    this.#context = context;
    this.#generation = generation;
  }

  admission(): Pick<GroupEntry, 'gate'> {
    return { gate: () => (this.#isNeeded ? this : null) };
  }

  onMemberChanged(): void {
    const { replicas, attachment, platform } = this.#context;
    const { hasQuorum, role, components } = replicas.networked.member;
    if (this.#isNeeded || components.applier.haltReason === null || !components.machine.mayHaveAccessControl) return;
    this.#isNeeded = true;
    // A member without a leader leaves a greeting without a token unanswered, so greet again.
    if (attachment.isAttached && !hasQuorum && role !== 'leader') platform.clock.defer(() => attachment.reattach());
  }

  async createToken(): Promise<string> {
    const { platform, record, connector } = this.#context;
    const browser = await hostSigner(platform.database);
    const signature = await browser.sign(tokenStatement(record.group, connector.host));
    const recoveries = countRecoveries(this.#generation());
    const withoutInvite = { join: null, fallback: null, last: null, proof: null };
    return writeToken({ key: browser.publicKey, signature, recoveries, ...withoutInvite });
  }

  filter<Path>({ deliver }: GatedSignal<Path>): void {
    deliver();
  }
}
