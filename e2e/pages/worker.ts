/** A worker that exposes the library, as `library.ts` does in a page. A shared worker reports why it cannot. */
import * as flotilla from '../../src/index.ts';
import { list } from '../machine.ts';

const options = { machine: list, iceServers: [], autopilot: { stableMs: 100 } };
const onconnect = ({ ports: [port] }: MessageEvent): void => {
  flotilla.createGroup(options).catch((error: unknown) => port?.postMessage(String(error)));
};
Object.assign(globalThis, { flotilla, options, onconnect });
if ('postMessage' in globalThis) postMessage('ready');
