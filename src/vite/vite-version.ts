/** The oldest version of Vite with which `flotilla release` and `fastStart` work. */

export const oldestVite = '8.4';

/** @param version undefined for a Vite that does not report its version to plugins */
export const isViteSupported = (version: string | undefined): boolean =>
  version !== undefined && version.localeCompare(oldestVite, 'en', { numeric: true }) >= 0;
