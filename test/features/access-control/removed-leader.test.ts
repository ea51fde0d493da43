/** A leader of a recovered group that is denied admission as removed, by a member of its own generation. */
import { expect, test } from 'vitest';
import { forceNewGeneration } from '../../../src/features/recovery/new-generation.ts';
import { randomBytes } from '../../../src/identity/crypto.ts';
import { Browsers, isRunning, sayings, stopReasonOf } from './browsers.ts';
import { signalingUrl } from '../../host/tabs.ts';

const fixed = { autopilot: false };

test.each(['appended', 'applied'])('P17 a leader that has %s its own removal reports no conflict', async (step) => {
  const browsers = new Browsers();
  const first = await browsers.browser(0);
  const created = await browsers.opened(first.create(sayings, signalingUrl, fixed));
  await browsers.outcome(created.propose('before'));
  const { id, invite } = created;
  first.close();
  const database = browsers.databases[0] ?? expect.fail();
  await browsers.outcome(forceNewGeneration(database, (await database.group(id)) ?? expect.fail(), randomBytes));
  const owner = await browsers.outcome((await browsers.browser(0)).join(sayings, invite, fixed));
  const host = await browsers.browser(1);
  const editor = await browsers.outcome(host.join(sayings, invite, fixed));
  await browsers.until(() => isRunning(editor) && browsers.sharePrivateTopic(0, 1), 'the editor to be in');
  await browsers.outcome(owner.members.promote(editor.memberId));
  await browsers.outcome(owner.members.transferLeadership(editor.memberId));
  await browsers.outcome(editor.propose('as the leader'));

  browsers.delayMs = 50;
  const leader = browsers.memberOf(1);
  const removalIndex = leader.status().lastIndex + 1;
  owner.users.remove(browsers.user(1)).catch(() => undefined);
  const reached = (): number => (step === 'appended' ? leader.status().lastIndex : leader.status().applied);
  await browsers.until(() => reached() >= removalIndex, 'the removal', 1);
  expect(leader.role).toBe('leader');
  // A member that reconnects at this moment sends the denial.
  host.internals().groups.get(id)?.attachment.admissionDenied({ reason: 'removed-incarnation', detail: 'removed' });
  await browsers.until(() => stopReasonOf(editor) !== null, 'the editor to stop');
  expect(stopReasonOf(editor)).toMatchObject({ code: 'REMOVED' });
  expect(editor.status().conflicts).toEqual([]);
});
