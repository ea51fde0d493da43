/** Scripted runs in which a namespace hibernates in one of several processes, and a page writes through another. */
import { RaftError } from '../../../src/errors.ts';
import { idsIn } from '../application.ts';
import { type Scenario, waitFor } from './scenarios.ts';
import type { ServerProcess } from '../server-process.ts';

/** Shorter than the time after which a hibernating page notices a dead connection. */
const receiveWithinMs = 12_000;

function writeAfter(disturb: (owner: ServerProcess) => void): Scenario {
  return async (stage, site) => {
    const { server, scheduler, report } = stage;
    const [sleeper] = stage.pagesOf(site);
    await waitFor(stage, 'the name hibernates', () => sleeper?.group?.status().server?.isHibernating === true);
    await scheduler.sleep(5000);
    const owner = server.ownerOf(site.plan.serverName)?.run;
    if (!owner) throw new Error('the hibernating name has no owner');
    server.trouble(10_000);
    disturb(owner);
    const writer = stage.open(site, await stage.newBrowser(), site.entrance?.link ?? null);
    await waitFor(stage, 'the newcomer has joined', () => writer.isHosted);
    const write = await writer.write();
    if (write === null || write instanceof RaftError) throw new Error('the newcomer cannot write');
    const hasWrite = (): boolean => {
      const state = sleeper?.group?.state;
      return state !== undefined && idsIn(state).includes(write.id);
    };
    if (!(await scheduler.until(hasWrite, receiveWithinMs))) report.fail('liveness', 'the idle page misses a write');
  };
}

/** By name. */
export const hibernationScenarios: Readonly<Record<string, Scenario>> = {
  'from the same owner': writeAfter(() => undefined),
  'after its owner has shut down': writeAfter((owner) => owner.terminate()),
  'after its owner has crashed': writeAfter(({ process }) => process.exit()),
  'after its owner has stalled and lost the name': writeAfter(({ process }) => process.stall(9000)),
};
