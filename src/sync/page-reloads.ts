/**
 * Implements `Reloads` for a page: finds the site's build, reloads, and counts the reloads so that they cannot loop.
 */
import type { Reloads, TextStorage } from './environment.ts';

const countsKey = 'flotilla.reloads';
const downloadMs = 15_000;

/** The names of a page's scripts contain their hashes, so they identify its build. */
const scriptsOf = (page: Document): string[] =>
  [...page.querySelectorAll('script[type="module"][src]')].flatMap((script) => script.getAttribute('src') ?? []);

async function findBuild(address: string): Promise<string | false> {
  const response = await fetch(address, { cache: 'no-store', signal: AbortSignal.timeout(downloadMs) });
  const scripts = scriptsOf(new DOMParser().parseFromString(await response.text(), 'text/html'));
  if (!response.ok || scripts.length === 0) throw new Error(`${address} is no page with a module script`);
  const own = scriptsOf(document);
  return scripts.find((script) => !own.includes(script)) ?? false;
}

const historyState = (): Partial<Record<string, string>> | null => history.state as Record<string, string> | null;

function parseCounts(json: string | null | undefined): Map<string, number> {
  try {
    return new Map(JSON.parse(json ?? '[]') as [string, number][]);
  } catch {
    return new Map();
  }
}

export function pageReloads(session: TextStorage): Reloads {
  const counts = new Map([...parseCounts(session.get(countsKey)), ...parseCounts(historyState()?.[countsKey])]);
  const count = (build: string): number => counts.get(build) ?? 0;
  return {
    count,
    findBuild,
    pageAgeMs: () => performance.now(),
    confirm: (question) => confirm(question),
    reload(build) {
      const json = JSON.stringify([...new Map(counts).set(build, count(build) + 1)]);
      // The history entry works even if all storage is blocked, but it is the second choice: routers overwrite it.
      if (!session.set(countsKey, json) || historyState()?.[countsKey] !== undefined) {
        history.replaceState({ ...historyState(), [countsKey]: json }, '');
      }
      location.reload();
    },
  };
}
