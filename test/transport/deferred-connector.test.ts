/** Groups that are opened before the lazily loaded network chunk is available. */
import { expect, test } from 'vitest';
import { type HostId, memberId } from '../../src/ids.ts';
import { DeferredConnector } from '../../src/transport/deferred-connector.ts';
import type { Connector, SignalingState } from '../../src/transport/transport.ts';
import { credentialsOf, group } from './mesh/peers.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';
import { hostId, Tabs } from '../host/tabs.ts';

const credentials = await credentialsOf(7);

/** Joins the group through `connector`, and records the connected peers and the signaling states. */
function enter(connector: Connector, incarnation = 'IIIIIIIIIII') {
  const linked = new Set<HostId>();
  const states: SignalingState[] = [];
  const leave = connector.join(
    { credentials, signalingUrl: null, member: memberId(connector.host, incarnation), findExclusion: () => null },
    {
      peerConnected: ({ peer }) => linked.add(peer),
      peerDisconnected: ({ peer }) => linked.delete(peer),
      refused: () => undefined,
      signalingChanged: (state) => states.push(state),
    },
  );
  return { linked, states, leave };
}

/** Creates a connector whose lazy load the test completes or fails, and another host that is already in the group. */
function stage() {
  const tabs = new Tabs();
  const clock = new VirtualClock();
  const loads: { readonly succeed: () => void; readonly fail: () => void }[] = [];
  let made = 0;
  const connector = new DeferredConnector({
    host: hostId(0),
    reach: { tabs: true, others: true },
    clock,
    load: () =>
      new Promise((resolve, reject) => {
        const make = (): Connector => {
          made++;
          return tabs.network.connector(hostId(0))(() => undefined);
        };
        loads.push({
          succeed: () => resolve(make),
          fail: () => reject(new TypeError('Failed to fetch dynamically imported module')),
        });
      }),
  });
  const other = tabs.network.connector(hostId(1))(() => undefined);
  const there = enter(other);
  return { settle: () => tabs.pass(20), connector, clock, loads, there, made: () => made };
}

test('a group joined before the network chunk is loaded connects to its peers after the load', async () => {
  const { connector, loads, there, settle } = stage();
  const here = enter(connector);
  expect(here.states).toEqual(['connecting']);
  expect(await connector.diagnose(group)).toMatchObject({ signaling: 'connecting', peers: [] });
  connector.changeMember(group, memberId(connector.host, 'JJJJJJJJJJJ'));
  loads[0]?.succeed();
  await settle();
  expect([...here.linked]).toEqual([hostId(1)]);
  expect([...there.linked]).toEqual([hostId(0)]);
  expect((await connector.diagnose(group)).peers).toHaveLength(1);
  here.leave();
  await settle();
  expect([...there.linked]).toEqual([]);
  const again = enter(connector);
  await settle();
  expect([...again.linked]).toEqual([hostId(1)]);
});

test('a failed load of the network chunk is retried with backoff, and the status is `not-loaded` meanwhile', async () => {
  const { connector, clock, loads, settle } = stage();
  const here = enter(connector);
  for (const pauseMs of [500, 1000, 2000]) {
    loads.at(-1)?.fail();
    await settle();
    expect(here.states.at(-1)).toBe('not-loaded');
    expect(await connector.diagnose(group)).toMatchObject({ signaling: 'not-loaded' });
    const before = loads.length;
    clock.pass(pauseMs / 4);
    expect(loads).toHaveLength(before);
    clock.pass(pauseMs);
    expect(loads).toHaveLength(before + 1);
  }
  const late = enter(connector);
  expect(late.states).toEqual(['not-loaded']);
  late.leave();
  loads.at(-1)?.succeed();
  await settle();
  expect(here.states.at(-1)).toBe('none');
  expect([...here.linked]).toEqual([hostId(1)]);
});

test('leaving a group or closing the connector before the network chunk is loaded cancels the pending work', async () => {
  const one = stage();
  enter(one.connector).leave();
  one.loads[0]?.succeed();
  await one.settle();
  expect(one.made()).toBe(1);
  expect([...one.there.linked]).toEqual([]);

  const other = stage();
  enter(other.connector);
  other.connector.close();
  other.loads[0]?.succeed();
  await other.settle();
  expect(other.made()).toBe(0);

  const failed = stage();
  failed.loads[0]?.fail();
  await failed.settle();
  failed.connector.close();
  failed.clock.pass(60_000);
  expect(failed.loads).toHaveLength(1);
});
