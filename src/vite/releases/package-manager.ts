/** The commands and settings that messages suggest, in the form of the project's package manager. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Refusal } from './refusal.ts';

export interface PackageManager {
  /** Installs exact versions. */
  readonly add: string;
  /** Installs the packages of the lock file again. */
  readonly reinstall: string;
  /** Returns the field of `package.json` that fixes the versions below one package. */
  overrides(parent: Parent, pins: readonly (readonly [name: string, version: string])[]): object;
}

interface Parent {
  /** The package's name or alias in `package.json`. */
  readonly as: string;
  readonly spec: string;
}

const npm: PackageManager = {
  add: 'npm install -E',
  reinstall: 'npm ci',
  overrides: ({ as }, pins) => ({ overrides: { [as]: Object.fromEntries(pins) } }),
};

const byLockFile: Readonly<Record<string, PackageManager>> = {
  'package-lock.json': npm,
  'pnpm-lock.yaml': {
    add: 'pnpm add -E',
    reinstall: 'pnpm install --force',
    overrides: ({ spec }, pins) => ({
      pnpm: { overrides: Object.fromEntries(pins.map(([name, version]) => [`${spec}>${name}`, version])) },
    }),
  },
  'yarn.lock': {
    add: 'yarn add -E',
    reinstall: 'yarn install',
    overrides: ({ as }, pins) => ({
      resolutions: Object.fromEntries(pins.map(([name, version]) => [`${as}/${name}`, version])),
    }),
  },
};

/** Explains why a package was not found, if Plug'n'Play is the reason. A build that needs no package works with it. */
export function refusePlugAndPlay(name: string): void {
  if (process.versions.pnp === undefined) return;
  throw new Refusal(
    `Releases need ${name} in node_modules, which Yarn's Plug'n'Play does not create.`,
    'Add `nodeLinker: node-modules` to .yarnrc.yml, run `yarn install`, and try again.',
  );
}

export function packageManagerOf(folder: string): PackageManager {
  const [, manager] = Object.entries(byLockFile).find(([name]) => existsSync(join(folder, name))) ?? [];
  return manager ?? (dirname(folder) === folder ? npm : packageManagerOf(dirname(folder)));
}
