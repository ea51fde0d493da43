/** Opens hosts of the last two releases and of today's code on `Tabs`, for mixed groups in virtual time. */
import { features } from '../../src/features/index.ts';
import { Host } from '../../src/host/host.ts';
import { type setSubtle, subtle } from '../../src/identity/subtle.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { wireMinor } from '../../src/transport/wire-minors.ts';
import { hostId, keys, type Tabs } from '../host/tabs.ts';
import { previous, refused, type RunnableRelease } from './archives.ts';
import { importChunks, importPackage } from './released-package.ts';

type BuildName = 'today' | RunnableRelease;

interface Build {
  readonly Host: typeof Host;
  readonly features: typeof features;
  readonly defineMachine: typeof defineMachine;
  readonly wireMinor: number;
}

async function load(release: RunnableRelease, minor: number): Promise<Build> {
  const internals = await importChunks<Build & { readonly setSubtle: typeof setSubtle }>(
    release,
    'bindings',
    'base',
    'features',
  );
  // Virtual time pauses only for calls through today's `subtle`, and would otherwise run ahead of the release's.
  const get = (_: SubtleCrypto, name: string): unknown => (Reflect.get(subtle, name) as () => unknown).bind(subtle);
  internals.setSubtle(new Proxy(subtle, { get }));
  return { ...internals, ...(await importPackage(release)), wireMinor: minor };
}

export const builds: Readonly<Record<BuildName, Build>> = {
  today: { Host, features, defineMachine, wireMinor },
  [refused]: await load(refused, 12),
  [previous]: await load(previous, 13),
};

/** Opens the host of tab `number`. Its links and its database run today's code. */
export function openHost(tabs: Tabs, number: number, build: Build): Host {
  const database = (tabs.databases[number] ??= new MemoryDatabase({ host: hostId(number), keys }));
  tabs.network.setOwner(database.host, database);
  return new build.Host({
    database,
    clock: tabs.clock,
    features: build.features,
    connector: tabs.network.connector(database.host, build.wireMinor),
    fillRandom: (bytes) => bytes.set(crypto.getRandomValues(new Uint8Array(bytes.length))),
    idle: () => undefined,
    release: () => undefined,
  });
}

/** Today's code and the previous release, in both orders. */
export const mixedPairs: readonly (readonly [BuildName, BuildName])[] = [
  ['today', previous],
  [previous, 'today'],
];
