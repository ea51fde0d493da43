/** Helpers that start `flotilla serve` as a child process and open a group through it. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { at } from '../scripts/shared/pages.ts';
import type { Enter } from '../toolkit/playwright/index.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

interface Started {
  readonly event: string;
  readonly address: string;
}

export interface Served {
  readonly server: ChildProcess;
  /** The address that pages pass as `server`, including the server's key. */
  readonly address: string;
  /** The lines that it has printed so far. */
  readonly log: readonly string[];
}

/**
 * Starts `flotilla serve` with the given arguments, and resolves when it is listening.
 * @param port the port to listen on; 0 picks a free port
 */
export function serve(port: number, ...given: readonly string[]): Promise<Served> {
  return serveWith([at('toolkit/bin/cli.ts')], port, ...given);
}

/** Like `serve`, with Node's arguments for another build of the command. */
export function serveWith(cli: readonly string[], port: number, ...given: readonly string[]): Promise<Served> {
  const command = [...cli, 'serve', '--json', '--port', String(port), ...given];
  const server = spawn(process.execPath, command, { cwd: at(''), stdio: ['ignore', 'pipe', 'inherit'] });
  const log: string[] = [];
  return new Promise((resolve, reject) => {
    const lines = createInterface(server.stdout);
    lines.on('line', (line) => {
      const { event, address } = JSON.parse(line) as Started;
      log.push(line);
      if (event === 'listening') resolve({ server, address, log });
    });
    lines.on('close', () => reject(new Error('the server has ended')));
  });
}

/** Returns an `enter` function that creates or joins a group on `server`, in a page with or without WebRTC. */
export const through =
  (server: string, hasWebRtc: () => boolean): Enter =>
  (page, { invite }) =>
    page.evaluate(
      async (given) => {
        if (!given.hasWebRtc) Reflect.deleteProperty(globalThis, 'RTCPeerConnection');
        const opening =
          given.invite === null
            ? flotilla.createGroup({ ...options, server: given.server })
            : flotilla.joinGroup({ ...options, invite: given.invite });
        Object.assign(globalThis, { group: await opening });
      },
      { invite, server, hasWebRtc: hasWebRtc() },
    );
