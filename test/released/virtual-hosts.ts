/** Opens hosts of 0.4.0 to 1.0.0-rc.2 and of today's code on `Tabs`, for mixed groups in virtual time. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { features } from '../../src/features/index.ts';
import { Host } from '../../src/host/host.ts';
import { type setSubtle, subtle } from '../../src/identity/subtle.ts';
import { defineMachine } from '../../src/machine/reducer.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { wireMinor } from '../../src/transport/wire-minors.ts';
import { cases } from '../cases.ts';
import { hostId, keys, type Tabs } from '../host/tabs.ts';
import { releases } from './archives.ts';
import { unpackModules } from './released-package.ts';

type VirtualRelease =
  | 'e52f9690'
  | 'b5a8a54a'
  | '29316d1d'
  | 'fece9267'
  | 'f9bebdbc'
  | '0f70c17e'
  | '03f91977'
  | 'fbf8df9a';

interface Build {
  readonly Host: typeof Host;
  readonly features: typeof features;
  readonly defineMachine: typeof defineMachine;
  readonly wireMinor: number;
}

/** Merges the exports of a release's main entry point with those of the named chunks. */
async function load(release: VirtualRelease, minor: number, chunks: readonly string[]): Promise<Build> {
  const source = unpackModules(release);
  const build = {};
  for (const path of [...chunks.map((chunk) => `../chunks/${chunk}.js`), 'index.js'])
    Object.assign(build, await import(pathToFileURL(join(source, path)).href));
  // Virtual time pauses only for calls through today's `subtle`, and would otherwise run ahead of the release's.
  const get = (_: SubtleCrypto, name: string): unknown => (Reflect.get(subtle, name) as () => unknown).bind(subtle);
  (build as { readonly setSubtle: typeof setSubtle }).setSubtle(new Proxy(subtle, { get }));
  return { ...(build as Build), wireMinor: minor };
}

export const builds: Readonly<Record<'today' | VirtualRelease, Build>> = {
  today: { Host, features, defineMachine, wireMinor },
  e52f9690: await load('e52f9690', 7, ['base-BKh8SUDf', 'features-CX9LyRH0']),
  b5a8a54a: await load('b5a8a54a', 8, ['base-CQ93lDr-', 'features-BikScvlZ']),
  '29316d1d': await load('29316d1d', 9, ['base-CBV3yJem', 'features-CVtkNvN8']),
  fece9267: await load('fece9267', 10, ['base-D3KJfz3N', 'features-CkY86QIc']),
  f9bebdbc: await load('f9bebdbc', 10, ['base-cbhTifWl', 'features-BzWM5B4S']),
  '0f70c17e': await load('0f70c17e', 11, ['base', 'features']),
  '03f91977': await load('03f91977', 11, ['bindings', 'base', 'features']),
  fbf8df9a: await load('fbf8df9a', 12, ['bindings', 'base', 'features']),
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

/**
 * Pairs today's code with each release from `first` on, in both orders. Only the full tier gets all pairs, and other
 * runs get those of the latest releases.
 */
export function pairsSince(first: VirtualRelease): (readonly [keyof typeof builds, keyof typeof builds])[] {
  const since = releases.slice(releases.indexOf(first)) as VirtualRelease[];
  return since
    .slice(-cases(since.length))
    .flatMap((release) => [['today', release] as const, [release, 'today'] as const]);
}
