/** The previous release in Node, for tests in which it shares a group with today's code. */
import { join } from 'node:path';
import type { Table } from '../../src/index.ts';
import type { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import type { openHostWith } from '../../src/node/node-host.ts';
import type { socketConnect } from '../../src/transport/socket/socket-connection.ts';
import { previous } from './archives.ts';
import { importChunks, importPackage, type Package, unpackModules } from './released-package.ts';

/** The functions that open a host without WebRTC. */
interface SocketHosts {
  readonly openHostWith: typeof openHostWith;
  readonly socketConnect: typeof socketConnect;
}

/** What a test needs to run a member. Use machines and databases only with the build that created them. */
export type Build = Pick<Package, 'defineMachine' | 'LevelDatabase' | 'openNodeHost'> & SocketHosts;

type Internals = SocketHosts & { readonly ReplicatedMachine: typeof ReplicatedMachine; readonly Table: typeof Table };

export const released: Package & Internals = {
  ...(await importChunks<Internals>(previous, 'common', 'mesh', 'node-host')),
  ...(await importPackage(previous)),
};

/** Returns the path of one of the release's entry points, such as `server/edge/index.js`. */
export const releasedEntry = (path: string): string => join(unpackModules(previous), path);

/** The path of the release's `flotilla` command. */
export const releasedCli: string = releasedEntry('node/cli.js');
