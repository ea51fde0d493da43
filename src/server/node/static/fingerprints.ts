/**
 * Recognizes assets whose names contain a hash of their content, which browsers may cache without revalidation. The
 * rules are strict: a missed hash costs one request, but a mistaken one hides a deployment for a year.
 */

/** The directories in which Next.js, SvelteKit and Astro put only fingerprinted files. */
const frameworkDirectory = /\/(?:_next\/static\/(?:chunks|css|media)|_app\/immutable|_astro)\//;
/** As in `main.3f2a9c1b.js`, from webpack or Parcel. */
const hexHash = /[.-]([\da-f]{8,64})(?:\.chunk)?\.(?:m?js|css|wasm)$/;
/** As in `assets/index-BxK3a9Qz.js`, from Vite. */
const viteHash = /\/assets\/[^/]+-([\w-]{8})\.(?:m?js|css|wasm)$/;

/** Counts the changes between letters and digits, and from lower to upper case. Words and versions have few. */
const changesIn = (hash: string): number => hash.match(/[a-z](?=[A-Z])|[a-zA-Z](?=\d)|\d(?=[a-zA-Z])/g)?.length ?? 0;

/** @param path the path of a URL */
export function isFingerprinted(path: string): boolean {
  if (frameworkDirectory.test(path)) return true;
  if (changesIn(hexHash.exec(path)?.[1] ?? '') >= 3) return true;
  const hash = viteHash.exec(path)?.[1] ?? '';
  return changesIn(hash) >= 2 && /[A-Z]/.test(hash) && !/[a-z]{3}|\d{3}/.test(hash);
}
