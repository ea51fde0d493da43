/** The application of the plan `personal-links`, built with today's library and with the previous release. */
import { joinByInvite } from '../../../src/host/public-api.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/reducer.ts';
import { currentLibrary, type Library } from '../browser.ts';

/** A command, and the id of the user to whom the group has attributed it. */
export interface Note {
  readonly text: string;
  readonly author: string;
}

export interface Build extends Library {
  readonly joinByInvite: typeof joinByInvite;
  readonly machine: MachineDefinition<readonly Note[], string, null>;
}

const machineWith = (define: typeof defineMachine): Build['machine'] =>
  define({
    name: 'notes',
    initial: [] as readonly Note[],
    may: 'editor',
    apply: (notes, text: string, { author }) => ({ state: [...notes, { text, author: author.id }], result: null }),
  });

export const currentBuild: Build = { ...currentLibrary, joinByInvite, machine: machineWith(defineMachine) };

/** Imports the release, which `bundleServerWorker` has unpacked beside the bundle. Call it outside a run. */
export async function loadReleasedBuild(): Promise<Build> {
  const exports = {} as Build & { readonly defineMachine: typeof defineMachine };
  // The release imports the first two on demand. Reading them during a run would take real time.
  for (const chunk of ['curve2', 'sealed-connection', 'base', 'features', 'mesh', 'reducer']) {
    const path = `./released/chunks/${chunk}.js`;
    Object.assign(exports, await import(/* @vite-ignore */ path));
  }
  return { ...exports, machine: machineWith(exports.defineMachine) };
}
