/** Opens hosts of release 0.5.0 and of today's code on `Tabs`, for mixed groups in virtual time. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { features } from '../../src/features/index.ts';
import { Host } from '../../src/host/host.ts';
import { defineMachine } from '../../src/machine/reducer.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { wireMinor } from '../../src/transport/wire-minors.ts';
import { hostId, keys, type Tabs } from '../host/tabs.ts';
import { unpackModules } from './released-package.ts';

interface Build {
  readonly Host: typeof Host;
  readonly features: typeof features;
  readonly defineMachine: typeof defineMachine;
  readonly wireMinor: number;
}

const source = unpackModules('b5a8a54a');
const load = (path: string): Promise<unknown> => import(pathToFileURL(join(source, path)).href);

export const builds: Readonly<Record<'today' | 'b5a8a54a', Build>> = {
  today: { Host, features, defineMachine, wireMinor },
  b5a8a54a: {
    ...((await load('../chunks/base-CQ93lDr-.js')) as Pick<Build, 'Host'>),
    ...((await load('../chunks/features-BikScvlZ.js')) as Pick<Build, 'features'>),
    ...((await load('index.js')) as Pick<Build, 'defineMachine'>),
    wireMinor: 8,
  },
};

/** Opens the host of tab `number`. Its links and its database run today's code. */
export function openHost(tabs: Tabs, number: number, build: Build): Host {
  return new build.Host({
    database: (tabs.databases[number] ??= new MemoryDatabase({ host: hostId(number), keys })),
    clock: tabs.clock,
    features: build.features,
    connector: tabs.network.connector(hostId(number), build.wireMinor),
    fillRandom: (bytes) => bytes.set(crypto.getRandomValues(new Uint8Array(bytes.length))),
    idle: () => undefined,
    release: () => undefined,
  });
}
