/** With access control, a member can be removed from the configuration while its browser stays admitted. */
import { expect, test } from 'vitest';
import { Browsers, type Sayings, stopReasonOf } from './browsers.ts';

test('M20 a member that has applied its removal and gets no reports stops when a peer refuses it', async () => {
  const browsers = new Browsers();
  const connect = browsers.network.connector.bind(browsers.network);
  let losesReports = false;
  browsers.network.connector = (host) => (received) =>
    connect(host)((link, frame, lane) => {
      const isLost = losesReports && host === browsers.host(1) && link.decode(frame)?.message.kind === 'Report';
      if (!isLost) received(link, frame, lane);
    });
  const [owner, removed] = (await browsers.users(2)) as [Sayings, Sayings];
  losesReports = true;
  await browsers.outcome(owner.members.remove(removed.memberId));
  await browsers.until(() => browsers.memberOf(1).exclusion === 'removed', 'the removal to be applied');
  expect(stopReasonOf(removed)).toBeNull();
  await browsers.until(() => stopReasonOf(removed)?.code === 'REMOVED', 'the removed member to stop');
});
