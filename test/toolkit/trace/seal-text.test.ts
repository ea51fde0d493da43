import { expect, test } from 'vitest';
import { hostRegion } from '../../../src/machine/environment/host-region.ts';
import { eventRecord } from '../../../toolkit/trace/records.ts';
import { list, signalingUrl, Tabs } from '../../host/tabs.ts';

test('a trace labels the lockout and the seal of a new group, and no other command', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl));
  const texts: (string | undefined)[] = [];
  group.on('trace', (event) => {
    const record = eventRecord(event, 0);
    if (record.name === 'Replicate' && record.entry.kind === 'command') texts.push(record.entry.text);
  });
  await tabs.outcome(group.propose('a'));
  const { timeZone, locale } = hostRegion();
  expect(texts).toEqual(['version 1', 'lockout', `seal: version 1, ${timeZone}, ${locale}`, undefined]);
});
