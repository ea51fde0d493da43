/** Today's hosting Worker opens the storage and the backup of a site of release 0.8.0, in workerd. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { GroupId } from '../../src/ids.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { joinGroup } from '../../src/node/index.ts';
import { ended, flotilla, HostedSite, patiently } from '../server/edge/hosted-site.ts';
import { startWorker, workerEntry } from '../server/edge/hosting.ts';
import { listedBy, withOperator } from '../server/edge/operator.ts';
import type { Workerd } from '../server/edge/workerd.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { extract, madeBy } from './archives.ts';
import { notesBy, signedNotesBy } from './server-groups.ts';

vi.setConfig({ testTimeout: 240_000 });

interface Site {
  readonly address: string;
  readonly groups: Readonly<Record<'notes' | 'team' | 'deleted', GroupId>>;
  readonly invites: Readonly<Record<'notes' | 'reader' | 'revoked', string>>;
}

const { address, groups, invites } = (madeBy('f9bebdbc') as { readonly site: Site }).site;

function unpack(part: 'data' | 'backup'): string {
  const folder = temporaryFolder();
  extract('f9bebdbc', 'site.br', folder);
  return join(folder, part);
}

/** Checks the key, the list of groups, their commands and their invites. */
async function expectWhole(worker: Workerd): Promise<void> {
  const server = await worker.address('/signaling');
  expect(new URL(server).hash).toBe(new URL(address).hash);
  expect(new Set((await listedBy(worker)).map(({ id }) => id))).toEqual(new Set([groups.notes, groups.team]));

  const patient = { timeoutMs: patiently.timeout };
  async function open<State>(machine: MachineDefinition<State, string, number>, invite: string) {
    const group = await joinGroup({ machine, invite, server, storage: 'memory', iceServers: [] });
    onTestFinished(() => group.close());
    await group.barrier(patient);
    return group;
  }
  const signedNotes = signedNotesBy(defineMachine);
  // The first visit of a restored group ends with `RECOVERED`.
  const [notes, team] = await Promise.all([
    vi.waitFor(() => open(notesBy(defineMachine), invites.notes), patiently),
    vi.waitFor(() => open(signedNotes, invites.reader), patiently),
  ]);
  await notes.propose('today', patient);
  expect(notes.state).toEqual([...Array.from({ length: 72 }, (_, i) => String(i)), 'last', 'today']);
  expect([team.me, team.state]).toMatchObject([{ role: 'reader' }, [{ text: 'by the owner' }]]);
  await expect(open(signedNotes, invites.revoked)).rejects.toMatchObject({ code: 'INVITE_ENDED' });
}

test('continues on the stored objects, and backs them up into the same folder', async () => {
  const prepare = (data: string): void => cpSync(unpack('data'), data, { recursive: true });
  // The Worker's name is a part of the path of its objects.
  const worker = await startWorker(workerEntry(), { ...withOperator, prepare, config: { name: 'counter' } });
  await expectWhole(worker);
  expect(await flotilla(['backup', worker.at('/'), unpack('backup')])).toMatchObject({ status: 0 });
});

test('restores the backup, without the deleted group', async () => {
  const site = await HostedSite.start();
  expect(await site.restore(unpack('backup'), '--moved')).toEqual(ended(0, 'restored: 2,'));
  await expectWhole(site.worker);
});
