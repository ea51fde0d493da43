/** Limits a member's storage quota, and exhausts it to simulate a full disk. */
import type { Page } from 'playwright';
import type { TestBrowser } from './browser.ts';

/** The storage quota of each member's origin. It is small, so that exceeding it is quick. */
const quotaBytes = 64 * 1024 * 1024;

export async function limitStorage({ storage }: TestBrowser, origin: string): Promise<void> {
  await storage.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: quotaBytes });
}

/**
 * Makes all further writes of an origin fail with `QuotaExceededError`.
 * @throws Error if a probe write does not fail with that error
 */
export async function fillStorage({ storage }: TestBrowser, origin: string, page: Page): Promise<void> {
  await storage.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: 1 });
  // Chromium caches the free space for 30 s. A write that exceeds the cached value forces it to check the quota again.
  const outcome = await page.evaluate(exceedQuota, quotaBytes);
  if (outcome !== 'QuotaExceededError') throw new Error(`could not fill the storage: ${outcome}`);
}

/**
 * Runs in the page: writes more than `bytes` bytes to IndexedDB. Resolves with the error's name, or `none` on success.
 */
function exceedQuota(bytes: number): Promise<string> {
  // Chromium compresses records in 64 KiB blocks, so one repeated random block is incompressible.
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
