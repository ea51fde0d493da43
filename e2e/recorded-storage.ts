/** Restores what the pages of a release have left in Web Storage and IndexedDB. See `test/released/README.md`. */
import type { Page } from 'playwright/test';
import { readJson, type Release } from '../test/released/archives.ts';
import { type RecordedDatabase, restoreDatabases } from '../test/released/recorded-databases.ts';

type Scene = 'opened' | 'captured' | 'declined' | 'fromUrl' | 'digest' | 'joining' | 'renewed' | 'frames' | 'unloaded';
type Items = Readonly<Record<string, string>>;

interface Recorded {
  /** The time of the recording, in Unix milliseconds. */
  readonly at: number;
  /** The ids of its groups, or of the members in its frames. */
  readonly ids: Items;
  readonly databases: readonly RecordedDatabase[];
  readonly localStorage: Items;
  readonly sessionStorage: Items;
}

/**
 * Gives a tab and its browser the storage of a scene, loads `address`, and returns the scene's ids. Some items expire,
 * so the clock of the tab's context continues from the recording.
 */
export async function resumeScene(page: Page, address: string, release: Release, scene: Scene): Promise<Items> {
  const recorded = (readJson(release, 'web-storage.br') as Readonly<Record<Scene, Recorded>>)[scene];
  await page.context().addInitScript(`{ const { now } = Date; Date.now = () => now() + ${recorded.at - Date.now()}; }`);
  await page.goto(address);
  await page.evaluate(restoreDatabases, JSON.stringify(recorded.databases));
  await page.evaluate((items) => void Object.assign(localStorage, items), recorded.localStorage);
  await page.evaluate((items) => void Object.assign(sessionStorage, items), recorded.sessionStorage);
  await page.reload();
  return recorded.ids;
}
