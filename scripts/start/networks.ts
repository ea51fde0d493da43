/** Determines which address of this computer a phone on the same network can reach. */
import type { networkInterfaces } from 'node:os';

type Interfaces = ReturnType<typeof networkInterfaces>;

/** Networks between this computer and its own virtual machines, containers and tunnels. */
const inside =
  /^(docker|br-|veth|virbr|vmnet|vboxnet|vethernet|virtualbox|vmware|utun|tun|tap|tailscale|zt|wg|ppp|llw|awdl|anpi|lxc|cni|podman)/i;
const wireless = /^(wl|wi-?fi|en0$)/i;

/** The private address ranges, with those typical of home and school routers first. */
const ranges = [/^192\.168\./, /^10\./, /^172\.(1[6-9]|2\d|3[01])\./];

/**
 * Returns all addresses that other devices may reach, most likely first.
 * @param interfaces the result of `os.networkInterfaces`
 */
export function reachableAddresses(interfaces: Interfaces): string[] {
  const found = Object.entries(interfaces).flatMap(([name, addresses = []]) =>
    addresses.flatMap(({ address, family, internal }) => {
      const isLinkLocal = /^(169\.254\.|fe80:)/i.test(address);
      if (internal || isLinkLocal) return [];
      const range = ranges.findIndex((each) => each.test(address));
      const doubts = [inside.test(name), family !== 'IPv4', !wireless.test(name), range === -1, range > 0];
      // Each criterion outweighs all later ones.
      const weight = doubts.reduce((sum, isDoubt) => 2 * sum + Number(isDoubt), 0);
      return [{ weight, host: family === 'IPv4' ? address : `[${address}]` }];
    }),
  );
  return found.toSorted((one, other) => one.weight - other.weight).map(({ host }) => host);
}
