/** Today's signaling Worker opens the storage that the Worker of a release has written, in workerd. */
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { workerEntry } from '../server/edge/hosting.ts';
import { Workerd } from '../server/edge/workerd.ts';
import { extract, type Release, releasesSince } from './archives.ts';

/** The bindings of a Worker that was deployed with 0.6.0 or 0.7.0. Its name is a part of the path of its objects. */
const config = {
  name: 'counter',
  durable_objects: { bindings: [{ name: 'SIGNALING', class_name: 'SignalingObject' }] },
  migrations: [{ tag: 'v1', new_sqlite_classes: ['SignalingObject'] }],
};

/** Each release has counted one connection at noon of this day. */
const recordedDay = Date.UTC(2027, 0, 4);

/** Starts a Worker that allows each address two connections per day, in the afternoon of the recorded one. */
function deployOn(release: Release): Promise<Workerd> {
  const library = resolve('src/server/edge/signaling/index.ts');
  const entry = workerEntry('{ limits: { maxDailyRequestsPerAddress: 4 } }', 'signalingWorker', library);
  appendFileSync(
    entry,
    `\nconst { now } = Date; Date.now = () => now() + ${recordedDay + 13 * 3_600_000 - Date.now()};`,
  );
  const prepare = (data: string): void => extract(release, 'signaling.br', data);
  return Workerd.start({ entry, config, prepare, vars: { FLOTILLA_KEY: undefined } });
}

async function firstMessage(workerd: Workerd): Promise<unknown> {
  const headers = { 'cf-connecting-ip': '192.0.2.1' };
  const socket = new WebSocket(workerd.at('/signaling'), ['flotilla'], { headers });
  const [data] = (await once(socket, 'message')) as [Buffer];
  socket.close();
  return JSON.parse(data.toString());
}

test.each(releasesSince('29316d1d'))(
  'continues the daily count of an address after an update from %s',
  async (release) => {
    const today = await deployOn(release);
    expect(await firstMessage(today)).toMatchObject({ type: 'welcome' });
    expect(await firstMessage(today)).toMatchObject({ code: 'address-full' });
  },
);
