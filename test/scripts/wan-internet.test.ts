/** Tests the packet model of the WAN rig in virtual time: delay, bandwidth, loss, and the count of round trips. */
import { expect, test } from 'vitest';
import { Internet, type SiteName } from '../../scripts/shared/wan/internet.ts';
import { seededRandom } from '../../src/core/random.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';

const tcp = 6;
const udp = 17;
const hostNumbers = { server: 1, guest: 2, turn: 3 };

/** Returns an IPv4 packet. As TCP, one of 40 bytes is a bare acknowledgement. */
function packetTo(site: keyof typeof hostNumbers, bytes = 100, protocol = udp): Buffer {
  const packet = Buffer.alloc(bytes);
  packet[0] = 0x45;
  packet[9] = protocol;
  packet.set([198, 51, 100, hostNumbers[site]], 16);
  packet[32] = 0x50;
  return packet;
}

/** Connects `server` and `guest` with a round-trip time of 80 ms. `turn` has no address. */
function connect() {
  const clock = new VirtualClock();
  const random = seededRandom(1);
  const start = clock.now();
  const arrivals: { readonly to: SiteName; readonly at: number }[] = [];
  const internet = new Internet(
    { now: () => clock.now(), after: (ms, run) => clock.after(ms, run), random: () => random.below(1000) / 1000 },
    (to) => arrivals.push({ to, at: clock.now() - start }),
  );
  for (const site of ['server', 'guest'] as const) {
    internet.setAddress(site, `198.51.100.${hostNumbers[site]}`);
    internet.setConditions(site, { delayMs: 20 });
  }
  return { clock, internet, arrivals };
}

test('a packet is delayed by both access links, and one for an unknown address is dropped', () => {
  const { clock, internet, arrivals } = connect();
  internet.route('guest', packetTo('server'));
  internet.route('guest', packetTo('turn'));
  internet.route('guest', Buffer.alloc(3));
  clock.pass(1000);
  expect(arrivals).toEqual([{ to: 'server', at: 40 }]);
});

test('a limited link spaces packets out, drops those that overflow its queue, and counts all of them', () => {
  const { clock, internet, arrivals } = connect();
  internet.setConditions('guest', { kbitPerSecond: 80 });
  for (let i = 0; i < 10; i++) internet.route('server', packetTo('guest', 1000));
  clock.pass(5000);
  expect(arrivals.map(({ at }) => at)).toEqual([140, 240, 340, 440]);
  expect(internet.traffic('guest')).toMatchObject({ upBytes: 0, downBytes: 10_000 });
});

test('a lossy link drops the given fraction of packets', () => {
  const { clock, internet, arrivals } = connect();
  internet.setConditions('guest', { loss: 0.2 });
  for (let i = 0; i < 5000; i++) internet.route('server', packetTo('guest'));
  clock.pass(1000);
  expect(arrivals.length / 5000).toBeCloseTo(0.8, 1);
});

test('sequential round trips are counted, but not parallel requests, pauses or bare acknowledgements', () => {
  const { clock, internet } = connect();
  const exchange = (requests: number, replyBytes: number): number => {
    for (let i = 0; i < requests; i++) internet.route('guest', packetTo('server', 100, tcp));
    clock.pass(1000);
    for (let i = 0; i < requests; i++) internet.route('server', packetTo('guest', replyBytes, tcp));
    clock.pass(1000);
    return internet.traffic('guest').roundTripTimes.length;
  };
  expect([exchange(1, 100), exchange(5, 100), exchange(1, 40), exchange(1, 100)]).toEqual([1, 2, 2, 3]);
  internet.resetTraffic('guest');
  expect(exchange(1, 100)).toBe(1);
});
