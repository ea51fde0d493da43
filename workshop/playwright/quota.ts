/** The storage that a member may use, and how a test fills it. */
import type { Page } from 'playwright';
import type { TestBrowser } from './browser.ts';

/** Little, so that filling it takes a moment only. */
const quotaBytes = 64 * 1024 * 1024;

export async function limitStorage({ storage }: TestBrowser, origin: string): Promise<void> {
  await storage.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: quotaBytes });
}

/** @throws Error when there is still space */
export async function fillStorage({ storage }: TestBrowser, origin: string, page: Page): Promise<void> {
  await storage.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: 1 });
  // Chromium remembers for half a minute how much space there was. One write that needs more makes it look again.
  const outcome = await page.evaluate(exceedQuota, quotaBytes);
  if (outcome !== 'QuotaExceededError') throw new Error(`could not fill the storage: ${outcome}`);
}

/** Runs in the page. Returns the name of the error with which a write of so many bytes fails. */
function exceedQuota(bytes: number): Promise<string> {
  // Chromium compresses records in blocks of this size, so the bytes within one are random.
  const block = crypto.getRandomValues(new Uint8Array(65_536));
  const record = new Uint8Array(16 * block.length);
  for (let at = 0; at < record.length; at += block.length) record.set(block, at);
  return new Promise((resolve) => {
    const opening = indexedDB.open('flotilla-testing', 1);
    opening.onupgradeneeded = () => opening.result.createObjectStore('bytes', { autoIncrement: true });
    opening.onerror = () => resolve(opening.error?.name ?? 'unknown');
    opening.onsuccess = () => {
      const transaction = opening.result.transaction('bytes', 'readwrite');
      for (let written = 0; written <= bytes; written += record.length) {
        transaction.objectStore('bytes').add(record);
      }
      transaction.oncomplete = () => resolve('none');
      transaction.onabort = () => {
        opening.result.close();
        resolve(transaction.error?.name ?? 'unknown');
      };
    };
  });
}
