/** The faults of the PostgreSQL soak. Each resolves when all processes and the database are running again. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../src/core/random.ts';
import type { TemporaryPostgres } from '../../shared/postgres.ts';
import type { ServerFleet } from '../../shared/server-fleet.ts';
import type { Pace } from './pace.ts';

export interface Deployment {
  readonly fleet: ServerFleet;
  readonly database: TemporaryPostgres;
  readonly random: Random;
  readonly pace: Pace;
}

/** Outages are drawn from below to above the lease, and above the time after which a process gives up its names. */
const longestOutageMs = 14_000;
const longestRestartMs = 4000;
const shutdownMs = 60_000;
const hurriedMs = 300;

/** Resolves at a moment when the clients are busy. */
async function untilBusy({ pace, random }: Deployment): Promise<void> {
  pace.hurry(hurriedMs);
  await sleep(random.below(hurriedMs));
}

/** Picks a process that owns a name, if there is one, and waits until the clients are busy. */
async function pickOwner(deployment: Deployment): Promise<number> {
  const { fleet, random } = deployment;
  const owners = await fleet.owners();
  const ports = owners.length > 0 ? owners : fleet.ports;
  await untilBusy(deployment);
  return ports[random.below(ports.length)] ?? 0;
}

async function restartDatabase(deployment: Deployment, mode: 'fast' | 'immediate'): Promise<void> {
  const { database, random } = deployment;
  await untilBusy(deployment);
  await database.stop(mode);
  await sleep(random.below(longestOutageMs));
  await database.start();
}

export type Fault = 'deploy' | 'kill' | 'freeze' | 'database restart' | 'database crash';

export const faults: Readonly<Record<Fault, (deployment: Deployment) => Promise<void>>> = {
  async deploy(deployment) {
    const { fleet } = deployment;
    for (const port of fleet.ports) {
      const server = fleet.at(port);
      await untilBusy(deployment);
      const ended = await Promise.race([server.end('SIGTERM'), sleep(shutdownMs, 'late', { ref: false })]);
      if (ended === 'late') throw new Error(`the process on port ${port} has not ended after SIGTERM`);
      await fleet.restart(port);
    }
  },
  async kill(deployment) {
    const port = await pickOwner(deployment);
    await deployment.fleet.at(port).end('SIGKILL');
    await sleep(deployment.random.below(longestRestartMs));
    await deployment.fleet.restart(port);
  },
  async freeze(deployment) {
    const server = deployment.fleet.at(await pickOwner(deployment));
    server.freeze();
    await sleep(deployment.random.below(longestOutageMs));
    server.resume();
  },
  'database restart': (deployment) => restartDatabase(deployment, 'fast'),
  'database crash': (deployment) => restartDatabase(deployment, 'immediate'),
};
