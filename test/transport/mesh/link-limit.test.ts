import { describe, expect, test } from 'vitest';
import type { HostId } from '../../../src/ids.ts';
import { LinkLimit } from '../../../src/transport/mesh/link-limit.ts';

const hostsOf = (count: number): HostId[] => Array.from({ length: count }, (_, i) => `host-${100 + i}` as HostId);

/** Returns the limit of `self` after the hellos of the other `hosts`, which all limit their links. */
function limitOf(self: HostId, hosts: readonly HostId[], isEnabled = true): LinkLimit {
  const limit = new LinkLimit(self, isEnabled);
  for (const host of hosts) if (host !== self) limit.helloReceived(host, true);
  return limit;
}

const omittedBy = (limit: LinkLimit, hosts: readonly HostId[]): HostId[] => hosts.filter((host) => limit.omits(host));

describe('N8 the link limit', () => {
  const self = 'host-100' as HostId;

  test.each([2, 21, 22, 50])('keeps at most 20 links among %i hosts, and both ends of a link agree', (count) => {
    const hosts = hostsOf(count);
    const limits = new Map(hosts.map((host) => [host, limitOf(host, host.endsWith('1') ? hosts.toReversed() : hosts)]));
    for (const [host, limit] of limits) {
      expect(count - 1 - omittedBy(limit, hosts).length).toBe(Math.min(20, count - 1));
      expect(omittedBy(limit, hosts)).toEqual(hosts.filter((other) => limits.get(other)?.omits(host)));
    }
  });

  test('keeps the link to a host that stops limiting its own', () => {
    const hosts = hostsOf(30);
    const limit = limitOf(self, hosts);
    const opposite = 'host-115' as HostId;
    expect(limit.omits(opposite)).toBe(true);
    limit.helloReceived(opposite, false);
    expect(limit.omits(opposite)).toBe(false);
  });

  test('links to the next hosts on the ring when neighbours leave', () => {
    const hosts = hostsOf(30);
    const limit = limitOf(self, hosts);
    expect(limit.update(true, () => new Set(hosts.slice(11)))).toBe(false);
    expect(omittedBy(limit, hosts)).toEqual([]);
  });

  test('omits nobody while it is disabled, and announces each change once', () => {
    const hosts = hostsOf(30);
    const present = (): ReadonlySet<HostId> => new Set(hosts.slice(1));
    const limit = limitOf(self, hosts, false);
    expect(omittedBy(limit, hosts)).toEqual([]);
    expect(limit.update(true, present)).toBe(true);
    expect(limit.uninformed).toEqual(present());
    limit.uninformed.clear();
    expect(limit.update(true, present)).toBe(false);
    expect(omittedBy(limit, hosts)).toHaveLength(9);
  });

  test('continues its announcement until each host has been sent a hello or has left', () => {
    const others = hostsOf(30).slice(1);
    const limit = new LinkLimit(self, false);
    limit.update(true, () => new Set(others));
    for (const host of others.slice(1)) limit.uninformed.delete(host);
    expect(limit.update(true, () => new Set(others))).toBe(true);
    expect([...limit.uninformed]).toEqual(others.slice(0, 1));
    expect(limit.update(true, () => new Set(others.slice(1)))).toBe(false);
  });

  test('postpones its announcement until the topic is large', () => {
    const limit = new LinkLimit(self, false);
    expect(limit.update(true, () => new Set(hostsOf(21).slice(1)))).toBe(false);
    expect(limit.update(true, () => new Set(hostsOf(22).slice(1)))).toBe(true);
  });
});
