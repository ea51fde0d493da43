/**
 * The process that runs the rig's `Internet`. It shapes traffic in user space because many virtual machines have a
 * kernel without netem. Node cannot open a TUN device, so socat passes each IP packet as one UDP datagram.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { Internet, type SiteName, siteNames } from './internet.ts';
import { type RouterRequest, tunnelPorts } from './router-protocol.ts';

const tunnels = new Map<SiteName, Socket>();
const internet = new Internet(
  {
    now: () => performance.timeOrigin + performance.now(),
    after: (milliseconds, run) => setTimeout(run, milliseconds),
    random: Math.random,
  },
  (to, packet) => tunnels.get(to)?.send(packet, tunnelPorts(to).device, '127.0.0.1'),
);

for (const site of siteNames) {
  const tunnel = createSocket({ type: 'udp4', recvBufferSize: 4 * 2 ** 20 });
  tunnels.set(site, tunnel);
  tunnel.on('message', (packet) => internet.route(site, packet));
  await once(tunnel.bind(tunnelPorts(site).router, '127.0.0.1'), 'listening');
}

process.on('message', ({ site, address, conditions, shouldResetTraffic }: RouterRequest) => {
  if (address !== undefined) internet.setAddress(site, address);
  if (conditions !== undefined) internet.setConditions(site, conditions);
  if (shouldResetTraffic === true) internet.resetTraffic(site);
  process.send?.(internet.traffic(site));
});
console.log('routing');
