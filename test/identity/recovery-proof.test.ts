/** The signature that names who has force-recovered a group (P14). */
import { expect, test } from 'vitest';
import { hostSigner, makeIdentity } from '../../src/identity/host-keys.ts';
import { recoveredBy } from '../../src/features/access-control/recovered-by.ts';
import { signGeneration } from '../../src/identity/recovery-proof.ts';
import type { GroupId } from '../../src/ids.ts';

const id = (letter: string): GroupId => letter.repeat(22) as GroupId;
const group = id('G');
const recovery = { id: id('R'), index: 5, term: 1 };
const owner = await hostSigner(await makeIdentity());
const other = await hostSigner(await makeIdentity());

test('a proof names its signer only for its own group and history', async () => {
  const generation = await signGeneration(owner, group, [], recovery);
  expect(await recoveredBy(group, generation)).toBe(owner.id);
  expect(await recoveredBy(id('H'), generation)).toBeNull();
  expect(await recoveredBy(group, [{ ...recovery, id: id('Q') }, ...generation])).toBeNull();
});

test('a recovery without a proof, or signed with another key than it names, has no author', async () => {
  expect(await recoveredBy(group, [recovery])).toBeNull();
  const mismatched = await signGeneration({ ...other, publicKey: owner.publicKey }, group, [], recovery);
  expect(await recoveredBy(group, mismatched)).toBeNull();
});
