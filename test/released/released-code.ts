/**
 * Loads the code of release 0.2.0 in Node, for tests in which old and new members share a group. Its modules get
 * today's types: `npm run check:api` keeps the public ones compatible.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as MainEntry from '../../src/index.ts';
import type * as NodeEntry from '../../src/node/index.ts';
import type * as NodeHost from '../../src/node/node-host.ts';
import type * as SocketConnection from '../../src/transport/socket/socket-connection.ts';
import { unpackModules } from './released-package.ts';

const source = unpackModules('3c4d2b2');

/** Imports any module of the release by its path in `src/`, for example `host/host.js`. */
export const importReleased = (path: string): Promise<unknown> => import(pathToFileURL(join(source, path)).href);

/** The path of the release's `flotilla` command. */
export const releasedCli: string = join(source, 'node/cli.js');

/** What a test needs to run a member. Use machines and databases only with the build that created them. */
export type Build = Pick<typeof MainEntry, 'defineMachine'> &
  typeof NodeEntry &
  Pick<typeof NodeHost, 'openHostWith'> &
  Pick<typeof SocketConnection, 'socketConnect'>;

const modules = ['machine/reducer.js', 'node/index.js', 'node/node-host.js', 'transport/socket/socket-connection.js'];

/** The release's `flotilla/node` exports, and the functions that open a WebSocket-only host. */
export const released = Object.assign({}, ...(await Promise.all(modules.map(importReleased)))) as Build;
