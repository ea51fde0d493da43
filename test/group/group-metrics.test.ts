/** `group.metrics()` over real hosts and links, in virtual time. */
import { describe, expect, test } from 'vitest';
import { list, Tabs } from '../host/tabs.ts';

describe('the metrics of a group', () => {
  test('count the traffic on its links: what one member sends, the other receives, on each lane', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(2);
    const [one, other] = groups;
    if (one === undefined || other === undefined) throw new Error('two tabs');
    const before = one.metrics().traffic;
    await tabs.outcome(one.propose('x'.repeat(10_000)));
    await tabs.pass(500);
    const { traffic } = one.metrics();
    const bulk = traffic.sent.bulk.bytes - before.sent.bulk.bytes;
    expect(bulk).toBeGreaterThan(10_000);
    expect(bulk).toBeLessThan(30_000);
    expect(traffic.sent.control.frames).toBeGreaterThan(before.sent.control.frames);
    expect(traffic.encoding.count).toBeGreaterThanOrEqual(traffic.sent.control.frames + traffic.sent.bulk.frames);
    // Nothing more is sent, and frames in transit arrive.
    one.close();
    await tabs.pass(50);
    expect(other.metrics().traffic.received).toEqual(one.metrics().traffic.sent);
  });

  test('are plain JSON data, and are available while joining, while running and after closing', async () => {
    const tabs = new Tabs();
    const { group: joining } = await tabs.waitToJoin(list);
    expect(joining.metrics().gauges).toEqual({ pending: 0, term: 0, commitIndex: 0, appliedIndex: 0 });

    const { groups } = await new Tabs().gather(1);
    const [group] = groups;
    if (group === undefined) throw new Error('a tab');
    expect(JSON.parse(JSON.stringify(group.metrics()))).toEqual(group.metrics());
    group.close();
    expect(group.metrics().counters.elections).toBe(1);
  });
});
