/**
 * `flotilla backup`. A folder is updated in place, one group at a time (`group-backup.ts`). Nothing is deleted because
 * the Worker lacks it, and a Worker with other keys changes nothing.
 */
import { relative, sep } from 'node:path';
import { invalid } from '../../arguments.ts';
import { makeIdentity } from '../../identity/host-keys.ts';
import type { Site } from '../../server/hosting/backup/site-transfer.ts';
import { messageOf } from '../../server/hosting/catalog/server-settings.ts';
import { GroupBackup, type Outcome } from './group-backup.ts';
import { hostIdsOf, shareKey, SiteFolder } from './site-folder.ts';
import { type WorkerClient, WorkerFailure } from './worker-client.ts';

/** The folders of a project whose content a deployment publishes. */
const publishedFolders = new Set(['public', 'dist']);
/** What a folder may have before its first backup: the files of an operating system, and of an interrupted start. */
const harmlessName = /^(\.DS_Store|Thumbs\.db|desktop\.ini|lost\+found|\.gitignore|site\.json|.*\.part)$/;

/**
 * @returns whether every group is backed up
 * @throws Error if the folder is refused, or the Worker fails
 */
export async function backUpSite(worker: WorkerClient, path: string, print: (line: string) => void): Promise<boolean> {
  const folder = new SiteFolder(path);
  const site = await worker.site();
  await checkFolder(folder, site);
  await folder.writeSite(worker.origin, site);
  await folder.removePartialStores();
  const deleted = await folder.deletedGroups();
  for (const [group, topics] of site.tombstones) if (!deleted.has(group)) await folder.writeTombstone(group, topics);

  const backup = new GroupBackup(worker, folder, await hostIdsOf(site.keys), await makeIdentity());
  const stores = await folder.groups();
  const counts: Record<Outcome, number> = { saved: 0, unchanged: 0, 'without data': 0, failed: 0 };
  for (const [i, group] of site.groups.entries()) {
    const progress = `[${i + 1}/${site.groups.length}] ${group.id}`;
    try {
      const outcome = await backup.save(group, stores.get(group.id) ?? []);
      counts[outcome]++;
      print(`${progress}: ${outcome}`);
    } catch (error) {
      if (error instanceof WorkerFailure) throw new Error(`${error.message}. ${resumeAdvice}`, { cause: error });
      counts.failed++;
      print(`${progress}: failed: ${messageOf(error)}`);
    }
  }
  const listed = new Set(site.groups.map(({ id }) => id));
  for (const [group, names] of stores) if (!listed.has(group)) await backup.markIfExpired(group, names);

  print(
    Object.entries(counts)
      .map(([outcome, count]) => `${outcome}: ${count}`)
      .join(', '),
  );
  print(`${path} has the Worker's private keys and the secret of every group: keep it private`);
  return counts.failed === 0;
}

const resumeAdvice = 'The folder is intact: run the command again to continue';

/** @throws RaftError INVALID_ARGUMENT unless the folder is new, or a backup of this site */
async function checkFolder(folder: SiteFolder, site: Site): Promise<void> {
  const { path } = folder;
  const [top = ''] = relative('.', path).split(sep);
  if (publishedFolders.has(top)) throw invalid(`a deployment would publish ${path}: use a folder outside ${top}/`);
  const { keys } = await folder.readSite();
  if (shareKey(keys, site.keys)) return;
  if (keys.server.length + keys.host.length > 0) {
    throw invalid(
      `${path} has the keys of another Worker, so nothing was changed. If this Worker has lost its storage, run ` +
        '`flotilla restore` with this folder first. Otherwise use a new folder',
    );
  }
  const names = (await folder.files.list(path)) ?? [];
  if (names.some((name) => !harmlessName.test(name))) {
    throw invalid(`${path} is neither empty nor a backup of this site, so nothing was changed: use a new folder`);
  }
}
