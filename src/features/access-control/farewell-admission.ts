/** Connects a `Farewell` in a group with access control, without the table. */
import { membersOf } from '../../core/configuration.ts';
import type { Configuration } from '../../core/types.ts';
import type { HostSigner } from '../../identity/host-keys.ts';
import { type HostId, hostOf } from '../../ids.ts';
import { equalBytes } from '../../realms.ts';
import type { GroupRecord } from '../../storage/database.ts';
import { SignalGate } from '../../transport/mesh/signal-gate.ts';
import type { GroupEntry, SignalFilter } from '../../transport/transport.ts';
import { verifyToken } from './admission-token.ts';
import { nameOf, privateTopicOf, proofOf } from './keys/group-secret.ts';
import { countRecoveries, tokenStatement, writeToken } from './token-fields.ts';

interface FarewellAdmissionInit {
  readonly record: GroupRecord;
  readonly configuration: Configuration;
  readonly browser: HostSigner;
  readonly linkHost: HostId;
}

/**
 * Presents the browser's key, as a halted member does (C28). Admits the members of the stored configuration, and those
 * who prove the latest stored secret (P13). Anybody else gets no answer, because only the table could deny them.
 */
export async function farewellAdmission(init: FarewellAdmissionInit): Promise<Pick<GroupEntry, 'gate' | 'rendezvous'>> {
  const { record, configuration, browser, linkHost } = init;
  const { group, generation = [] } = record;
  const secret = record.keys?.secrets.at(-1);
  const last = secret === undefined ? null : await nameOf(group, secret);
  const privateTopic = secret === undefined ? null : await privateTopicOf(group, secret);
  const signature = await browser.sign(tokenStatement(group, linkHost));
  const withoutInvite = { join: null, fallback: null, proof: null };
  const recoveries = countRecoveries(generation);
  const token = writeToken({ key: browser.publicKey, signature, last, recoveries, ...withoutInvite });
  const createToken = (): Promise<string> => Promise.resolve(token);

  const signals = new SignalGate({
    createToken,
    async check(host, text, needsProof) {
      // Without a secret, the group may have no roles yet, and its members no tokens.
      if (secret === undefined || last === null) return null;
      const pass = await verifyToken(group, host, text);
      if (membersOf(configuration).some((id) => hostOf(id) === pass?.browser)) return null;
      if (pass?.proof && equalBytes(pass.proof, await proofOf(group, secret, host))) return null;
      if (pass !== null) needsProof?.(last);
      return new Promise(() => undefined);
    },
  });
  const gate: SignalFilter = { createToken, filter: (signal) => signals.receive(signal) };
  return { gate: () => gate, rendezvous: () => ({ privateTopic, isOnPublicTopic: true }) };
}
