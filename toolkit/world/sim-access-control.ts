/**
 * The access control dependencies that a host would give a simulated member. Its keys sign synchronously and are not
 * secret: a test can sign as any device with `simKeys`.
 */
import type { Index } from '../../src/core/types.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import { type HostId, hostOf, type NodeId } from '../../src/ids.ts';
import type { DeviceKeys, AccessPolicyInit } from '../../src/features/access-control/member/signed-commands.ts';
import { type AccessRules, standardAccessRules } from '../../src/features/access-control/table/access-rules.ts';
import { AccessTable } from '../../src/features/access-control/table/access-table.ts';

/** The id of the simulated group, which is included in signed statements. */
export const simGroup = 'group';

/** Returns a fake 32-byte public key that embeds the device name (up to 30 characters). */
function keyOf(device: HostId): Uint8Array {
  const key = new Uint8Array(32);
  key.set([device.length, ...new TextEncoder().encode(device)]);
  return key;
}

/** Returns a fake, deterministic 64-byte signature. */
function signatureOf(key: Uint8Array, statement: Uint8Array): Uint8Array {
  const signature = new Uint8Array(64);
  const view = new DataView(signature.buffer);
  const checksum = crc32c(statement, crc32c(key));
  for (const at of [0, 4, 32, 36]) view.setUint32(at, crc32c(Uint8Array.of(at), checksum));
  return signature;
}

/**
 * A final byte that makes a signature non-canonical. Browser engines disagree on whether such signatures are valid
 * (P3).
 */
export const oddEnd = 0xff;

/**
 * Returns a device's fake signing keys.
 * @param isLenient whether `check` also accepts non-canonical signatures
 */
export function simKeys(device: HostId, isLenient = false): DeviceKeys {
  const key = keyOf(device);
  return {
    device,
    sign: (statement, signed) => signed(Uint8Array.of(...key, ...signatureOf(key, statement))),
    check: (signer, signature, statement, checked) => {
      const last = signature.length - 1;
      const isSame = (byte: number, i: number): boolean =>
        byte === signature[i] || (isLenient && i === last && signature[i] === oddEnd);
      const isValid = signatureOf(signer, statement).every(isSame);
      const name = new TextDecoder().decode(signer.subarray(1, 1 + (signer[0] ?? 0)));
      checked(isValid ? (name as HostId) : null);
    },
  };
}

export interface SimAccessControlOptions {
  readonly rules?: AccessRules;
  readonly table?: AccessTable;
  readonly isLenient?: boolean;
  readonly generationAt?: (index: Index) => string;
}

/**
 * Returns the `AccessPolicyInit` for a simulated member.
 * @param member the member's id, in the form `DEVICE.NUMBER`
 */
export function simAccessControl(
  member: NodeId,
  {
    rules = standardAccessRules,
    table = new AccessTable(rules),
    isLenient = false,
    generationAt = () => '',
  }: SimAccessControlOptions = {},
): AccessPolicyInit {
  return {
    table,
    keys: simKeys(hostOf(member), isLenient),
    group: simGroup,
    generationAt,
    founding: () => [],
    // A simulated group starts with several members.
    isCreator: () => true,
  };
}
