/** The application of the plan `personal-links`, built with today's library and with the previous release. */
import { joinByInvite } from '../../../src/host/public-api.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { unsealed } from '../../released/unsealed.ts';
import { currentLibrary, type Library } from '../browser.ts';
import { checkReading, type Reading, takeReading } from '../model/readings.ts';
import type { Report } from '../report.ts';
import { lenient } from '../../released/lenient.ts';

/** A command, and the id of the user to whom the group has attributed it. */
export interface Note {
  readonly text: string;
  readonly author: string;
  readonly reading: Reading;
}

export interface Build extends Library {
  readonly joinByInvite: typeof joinByInvite;
  readonly defineMachine: typeof defineMachine;
}

/**
 * Pages of the previous release never ask for the seal here, so their group is like one that an earlier release has
 * stored. Until the seal, the rules need `pinned`, and run in the simulation's own time zone.
 */
export function machineOf(build: Build, report: Report): MachineDefinition<readonly Note[], string, null> {
  const machine = build.defineMachine({
    name: 'notes',
    initial: [] as readonly Note[],
    may: 'editor',
    pinned: true,
    apply(notes, text: string, context) {
      const reading = takeReading(context);
      checkReading(report, text, context, reading, notes.at(-1)?.reading);
      return { state: [...notes, { text, author: context.author.id, reading }], result: null };
    },
  });
  return build === currentBuild ? lenient(machine) : unsealed(machine);
}

export const currentBuild: Build = { ...currentLibrary, joinByInvite, defineMachine };

/** Imports the release, which `bundleServerWorker` has unpacked beside the bundle. Call it outside a run. */
export async function loadReleasedBuild(): Promise<Build> {
  const exports = {} as Build;
  // The release imports the first two on demand. Reading them during a run would take real time.
  for (const chunk of ['curve2', 'sealed-connection', 'base', 'features', 'mesh', 'reducer']) {
    const path = `./released/chunks/${chunk}.js`;
    Object.assign(exports, await import(/* @vite-ignore */ path));
  }
  return exports;
}
