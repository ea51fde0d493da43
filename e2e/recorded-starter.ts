/** Restores what the starter of 0.8.0 has left in two browsers. See `test/released/README.md`. */
import type { Page } from 'playwright/test';
import { decompress } from '../test/released/archives.ts';
import { type RecordedDatabase, restoreDatabases } from '../test/released/recorded-databases.ts';

interface RecordedBrowser {
  readonly databases: readonly RecordedDatabase[];
  readonly localStorage: Readonly<Record<string, string>>;
}

const recorded = JSON.parse(new TextDecoder().decode(decompress('f9bebdbc', 'starter.br'))) as {
  readonly path: string;
  readonly ann: RecordedBrowser;
  readonly ben: RecordedBrowser;
};

/** Gives a browser the storage of a user, and opens the board on this site. */
export async function resume(page: Page, user: 'ann' | 'ben', site: string): Promise<void> {
  const stored = recorded[user];
  // This file has the site's origin, and runs no script.
  await page.goto(`${site}build-manifest.json`);
  // The stored signaling address has the port of the recorded site.
  const databases = JSON.stringify(stored.databases).replaceAll(/127\.0\.0\.1:\d+/g, new URL(site).host);
  await page.evaluate(restoreDatabases, databases);
  await page.evaluate((items) => void Object.assign(localStorage, items), stored.localStorage);
  await page.goto(new URL(recorded.path, site).href);
}
