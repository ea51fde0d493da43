/** Tests the faults of a link whose other end has no layer, as on a server. */
import { expect, test } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { FaultyLink, type LinkFaults, noFaults } from '../../../toolkit/testing/faulty-link.ts';
import { MemoryLink } from '../../../toolkit/testing/links/memory-link.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

test.each<[string, Partial<LinkFaults>]>([
  ['latency', { delayMs: 1000 }],
  ['a bandwidth limit', { bytesPerSecond: 1000 }],
])('a single layer applies %s to both directions', (_, fault) => {
  const clock = new VirtualClock();
  const arrived: string[] = [];
  const recorder = (name: string) => ({ received: () => void arrived.push(name), closed: () => undefined });
  const [inner, server] = MemoryLink.pair(
    { received: (frame, lane) => page.received(frame, lane), closed: (end) => page.closed(end) },
    recorder('server'),
    (run) => clock.defer(run),
  );
  const faults = { ...noFaults, ...fault };
  const page: FaultyLink = new FaultyLink(inner, { clock, random: seededRandom(1), faults, isOnlyLayer: true });
  page.listen(recorder('page'));

  for (const end of [page, server]) end.send(new Uint8Array(1000), 'bulk');
  clock.pass(900);
  expect(arrived).toEqual([]);
  clock.pass(300);
  expect(arrived.toSorted()).toEqual(['page', 'server']);
});
