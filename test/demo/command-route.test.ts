/** Tests what the live view says of a command's way to the leader. */
import { expect, test } from 'vitest';
import { describeRoute, describeWait, extendRoute, type SenderView } from '../../demo/live/command-route.ts';

const start = { sender: 'A', stops: [] };
const sentTo = (name: string, term: number): SenderView => ({ isSent: true, leader: { name, term } });

test('lists each leader and each wait once, and calls later attempts retries', () => {
  const views: SenderView[] = [
    { isSent: false, leader: null },
    { isSent: false, leader: null },
    { isSent: false, leader: { name: 'C', term: 1 } },
    sentTo('B', 2),
    sentTo('B', 2),
    { isSent: true, leader: null },
    sentTo('C', 3),
  ];
  expect(describeRoute(views.reduce(extendRoute, start))).toBe(
    'Proposed in A → no leader → forwarded to B in term 2 → no leader → retried at C in term 3',
  );
});

test('tells a command that is in no log from one that may still be committed', () => {
  expect(describeWait(start, { isSent: false, leader: null })).toContain('in no log');
  expect(describeWait(start, { isSent: true, leader: null })).toContain('may still be committed');
  expect(describeWait(start, sentTo('A', 1))).toContain('waits for a majority');
  expect(describeWait(start, sentTo('B', 1))).toContain('waits for the leader, B');
});
