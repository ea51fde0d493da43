/** Ends a run: a browser's export becomes a new group elsewhere, with the same state and the same seal. */
import { isDeepStrictEqual } from 'node:util';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { BackupFile } from '../../src/storage/read-backup.ts';
import { restoreStore } from '../../src/storage/restore-backup.ts';
import { exportGroup } from '../../src/storage/write-backup.ts';
import { idsIn, machineOf, proposalOf } from './application.ts';
import { Browser } from './browser.ts';
import { drawRegion } from './model/readings.ts';
import { PlainSignaling } from './plain-signaling.ts';
import type { Site } from './site.ts';
import type { Stage } from './stage.ts';
import { Tab } from './tab.ts';
import { InstantBlob } from './world/instant-blob.ts';
import { Network } from './world/pipes.ts';
import { SimWebRtc } from './world/webrtc.ts';

/** The id of the write to the copy. The ledger's ids are positive. */
const ownWrite = -1;
const patienceMs = 60_000;

/** The rules check each command that the copy replays, and the one that it adds. */
export async function importCopy(stage: Stage, site: Site): Promise<void> {
  const { scheduler, report, regionDice } = stage;
  const { id, plan, deployed } = site;
  const source = stage.pagesOf(site).find(({ isHosted }) => isHosted);
  // A group with access control cannot become a new group.
  if (id === null || !source?.group || deployed >= (plan.accessControlFrom ?? Infinity)) return;
  // A lone browser cannot acknowledge a write that needs two disks.
  if (plan.minDurableCopies !== undefined) return;
  const { identity, stores } = source.browser;
  const written = idsIn(source.group.state);
  const { region } = source.group;
  const network = new Network(scheduler, regionDice);
  const browser = new Browser('', await makeIdentity(), new PlainSignaling(network), new SimWebRtc(network), false);
  browser.region = drawRegion(regionDice);
  const tab = new Tab(browser);
  const cancel = scheduler.director.after(patienceMs, () =>
    report.fail('liveness', `an imported copy of ${site.name} accepts no write`),
  );
  await tab.run(async () => {
    const pieces: Uint8Array[] = [];
    for await (const piece of exportGroup(new MemoryDatabase(identity, stores), id, Infinity)) pieces.push(piece);
    const file = await BackupFile.open(new InstantBlob(pieces) as unknown as Blob);
    const host = await tab.openHost();
    const record = await host.restore((database, random) => restoreStore(database, file, 'group', random));
    const copy = await host.open(machineOf(plan, { version: deployed, fault: null }, report), record, {});
    await copy.upgrade({ timeoutMs: Infinity });
    await copy.propose(proposalOf(plan, deployed, ownWrite, ''), { timeoutMs: Infinity });
    if (!isDeepStrictEqual(idsIn(copy.state).slice(0, written.length), written))
      report.fail('durability', `an imported copy of ${site.name} lacks a write of ${source.name}`);
    if (!isDeepStrictEqual(copy.region, region))
      report.fail('one-outcome', `an imported copy of ${site.name} runs in ${copy.region?.timeZone}`);
  });
  cancel();
  tab.leave();
  await scheduler.sleep(0);
  report.count('copy imported');
}
