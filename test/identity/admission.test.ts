/** Each check of an admission claim, with a claim that passes all the others. */
import { expect, test } from 'vitest';
import { checkAdmission, claimAdmission } from '../../src/identity/admission.ts';
import { deriveCredentials, fullAccess } from '../../src/identity/derived-keys.ts';
import { hostSigner, makeIdentity } from '../../src/identity/host-keys.ts';
import { type GroupId, type HostId, memberId } from '../../src/ids.ts';

const group = 'G'.repeat(22) as GroupId;
const context = { session: new Uint8Array(32), host: 'H'.repeat(22) as HostId };
const browser = await hostSigner(await makeIdentity());
const ids = { member: memberId(browser.id, 'M'.repeat(11)), tab: memberId(browser.id, 'T'.repeat(11)) };
const ours = await deriveCredentials(group, fullAccess());
const other = await deriveCredentials(group, fullAccess());

test('a read-only claim needs the secret of the group', async () => {
  const claim = await claimAdmission(await deriveCredentials(group, other.readOnlyAccess), context, browser, ids);
  await expect(checkAdmission(other, context, claim)).resolves.toBeUndefined();
  await expect(checkAdmission(ours, context, claim)).rejects.toMatchObject({ reason: 'no-secret' });
});

test('a claim in an access-controlled group needs the secret of the group', async () => {
  const claim = await claimAdmission(other, context, browser, ids);
  await expect(checkAdmission(other, context, claim, true)).resolves.toBeUndefined();
  await expect(checkAdmission(ours, context, claim, true)).rejects.toMatchObject({ reason: 'no-secret' });
});

test('a browser cannot claim the member of another browser with a tab of its own', async () => {
  const member = memberId(context.host, 'M'.repeat(11));
  const claim = await claimAdmission(ours, context, browser, { ...ids, member });
  await expect(checkAdmission(ours, context, claim)).rejects.toMatchObject({ reason: 'wrong-key' });
});

test('a claim is bound to its tab', async () => {
  const claim = { ...(await claimAdmission(ours, context, browser, ids)), tab: memberId(browser.id, 'U'.repeat(11)) };
  await expect(checkAdmission(ours, context, claim)).rejects.toMatchObject({ reason: 'no-secret' });
});
