/** Whose log a recovery accepts if the server has lost its sender's `join`, and a snapshot has replaced that entry. */
import { expect, test } from 'vitest';
import { AccessControlFeature } from '../../../../src/features/access-control/access-control-feature.ts';
import { tableOf } from '../../../../src/features/access-control/member/access-policy.ts';
import { copyLogOf } from '../../../../src/features/recovery/running-log.ts';
import { makeIdentity } from '../../../../src/identity/host-keys.ts';
import { findBranches } from '../../../../src/server/hosting/recovery/branches.ts';
import { CarriedRights } from '../../../../src/server/hosting/recovery/carried-rights.ts';
import { accessByInvite } from '../../../../src/server/hosting/recovery/recovery-access.ts';
import { replay } from '../../../../src/server/hosting/recovery/store-replay.ts';
import { Browsers } from '../../../features/access-control/browsers.ts';

const identity = await makeIdentity();

test.each([
  { invite: 'valid', isAccepted: true },
  { invite: 'for a device of the owner', isAccepted: true },
  { invite: 'not presented', isAccepted: false },
  { invite: 'signed for another browser', isAccepted: false },
  { invite: 'for readers, although the snapshot lists an editor', isAccepted: false },
  { invite: 'revoked', isAccepted: false },
  { invite: 'expired', isAccepted: false },
  { invite: 'unknown', isAccepted: false },
] as const)('P26 a recovery takes a newcomer whose invite is $invite: $isAccepted', async ({ invite, isAccepted }) => {
  const browsers = new Browsers();
  const owner = await browsers.create();
  const logOf = async (number: number) => ({
    ...(await browsers.outcome(copyLogOf(browsers.memberOf(number)))),
    generation: [],
  });
  await browsers.outcome(owner.propose('before the backup'));
  let backup = await logOf(0);
  const link = await browsers.outcome(
    invite === 'for a device of the owner'
      ? owner.users.linkDevice()
      : owner.invites.create({ role: invite.startsWith('for readers') ? 'reader' : 'editor' }),
  );
  if (invite !== 'unknown') backup = await logOf(0);
  await browsers.outcome(owner.propose('in the place of the revocation'));
  const newcomer = await browsers.join(1, link);
  await browsers.until(() => newcomer.me !== null, 'the admission');
  if (invite.startsWith('for readers')) await browsers.outcome(owner.users.setRole(browsers.user(1), 'editor'));
  await browsers.until(() => newcomer.me?.role !== 'reader', 'write access');
  await browsers.outcome(newcomer.propose('since the backup'));
  if (invite === 'signed for another browser') await browsers.join(2, link);
  const log = await logOf(1);
  expect(log.state.start.index).toBeGreaterThan(backup.state.entries.length);

  const signer = browsers.groupOf(invite === 'signed for another browser' ? 2 : 1);
  const feature = signer.features.find((one) => one instanceof AccessControlFeature) ?? expect.fail();
  const proof = (await browsers.outcome(feature.proveInvite())) ?? expect.fail();
  const table = new CarriedRights((await replay(identity, owner.id, backup)).checkpoint.table ?? expect.fail());
  const at = { index: backup.state.entries.length + 1, time: 0, wallTime: 0 };
  if (invite === 'revoked')
    table.act({ kind: 'revoke', invite: proof.invite }, { id: browsers.user(0), role: 'owner' }, at);
  if (invite === 'expired') {
    const terms = table.invite(proof.invite) ?? expect.fail();
    table.invitesById.set(terms.id, { ...terms, until: 1 });
  }
  const checkpoint = { generation: [], index: at.index, version: 1, table: table.encode() };
  const own = {
    identity,
    group: owner.id,
    log: backup,
    isRolledBack: true,
    checkpoint: invite === 'revoked' || invite === 'expired' ? checkpoint : null,
  };
  const offer = {
    device: browsers.host(1),
    log,
    access: 'unknown',
    authorization: undefined,
    isVerifiable: false,
  } as const;
  const { all } = await findBranches(own, [{ ...offer, invite: invite === 'not presented' ? undefined : proof }]);
  expect(all.some((branch) => branch.log.state === log.state)).toBe(isAccepted);
});

test.each([
  ['editor', 'writer'],
  ['reader', 'reader'],
] as const)('P26 the device link of a user with the role %s shows the access of a %s', async (role, access) => {
  const browsers = new Browsers();
  const [owner = expect.fail(), user = expect.fail()] = await browsers.users(2);
  await browsers.outcome(owner.users.setRole(browsers.user(1), role));
  await browsers.outcome(user.users.linkDevice());
  const table = tableOf(browsers.memberOf(1)) ?? expect.fail();
  const { id } = table.invites.find(({ isForDevice }) => isForDevice) ?? expect.fail();
  expect(accessByInvite(table, id, 0)).toBe(access);
});
