/** The commands and settings that messages suggest, in the form of the project's package manager. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Refusal } from './refusal.ts';

export interface PackageManager {
  /** Installs exact versions. */
  readonly add: string;
  /** Installs the packages of the lock file again. */
  readonly reinstall: string;
  /** The file that has the overrides. */
  readonly settingsFile: string;
  /** Returns the line of that file which fixes the versions below one package. */
  overrides(parent: Parent, pins: Pins): string;
}

interface Parent {
  /** The package's name or alias in `package.json`. */
  readonly as: string;
  readonly spec: string;
}

type Pins = readonly (readonly [name: string, version: string])[];

/** Returns the pins as JSON, which is also YAML, with a prefix before each name. */
const prefixed = (prefix: string, pins: Pins): string =>
  JSON.stringify(Object.fromEntries(pins.map(([name, version]) => [prefix + name, version])));

const npm: PackageManager = {
  add: 'npm install -E',
  reinstall: 'npm ci',
  settingsFile: 'package.json',
  overrides: ({ as }, pins) => `"overrides":${JSON.stringify({ [as]: Object.fromEntries(pins) })}`,
};

const byLockFile: Readonly<Record<string, PackageManager>> = {
  'package-lock.json': npm,
  'pnpm-lock.yaml': {
    add: 'pnpm add -E',
    reinstall: 'pnpm install --force',
    settingsFile: 'pnpm-workspace.yaml',
    overrides: ({ spec }, pins) => `overrides: ${prefixed(`${spec}>`, pins)}`,
  },
  'yarn.lock': {
    add: 'yarn add -E',
    reinstall: 'yarn install',
    settingsFile: 'package.json',
    overrides: ({ as }, pins) => `"resolutions":${prefixed(`${as}/`, pins)}`,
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
