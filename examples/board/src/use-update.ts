/**
 * Finds out whether a reload would get other code, by asking the site for its page. A peer's version cannot show that:
 * after a rollback, a peer has code that the site no longer serves.
 */
import { useEffect, useEffectEvent, useState } from 'react';

/** `not-loaded`: the site has another build, but a reload has ended in this one, as the service worker's cache can. */
export type Update = 'checking' | 'available' | 'not-loaded' | 'none' | 'unreachable';

const firstPauseMs = 2000;
const longestPauseMs = 60_000;
/** How long a visible page leaves the reload to its user, if it reloads at all. */
const noticeMs = 8000;

/** The names of a page's scripts contain their hashes, so they identify its build. */
const scriptsOf = (page: Document) =>
  [...page.querySelectorAll('script[type="module"][src]')].map((script) => script.getAttribute('src'));

/** Returns the script of the site's build, 'same' if this page has it, or null if the site has not sent a page. */
async function fetchBuild() {
  const response = await fetch('/', { cache: 'no-store', signal: AbortSignal.timeout(15_000) });
  const scripts = scriptsOf(new DOMParser().parseFromString(await response.text(), 'text/html'));
  if (!response.ok || scripts.length === 0) return null;
  return scripts.find((script) => !scriptsOf(document).includes(script)) ?? 'same';
}

/** The earlier reloads for each build. They are in the history entry, which works even if all storage is blocked. */
const reloads: Partial<Record<string, number>> = history.state?.reloads ?? {};
let isReloading = false;

function reloadFor(build: string) {
  isReloading = true;
  history.replaceState({ ...history.state, reloads: { ...reloads, [build]: (reloads[build] ?? 0) + 1 } }, '');
  location.reload();
}

/** The first reload for a build is due at once. Further ones wait 30 seconds, a minute, and so on, up to an hour. */
function isReloadDue(build: string) {
  const count = reloads[build];
  return !isReloading && (!count || performance.now() > Math.min(15_000 * 2 ** count, 3_600_000));
}

/**
 * Checks the site with growing pauses, and reloads the page once the site has another build.
 * @param when when the page reloads itself; `hidden` means only while the user is not looking
 * @param losesData returns true while a reload would lose something
 */
export function useUpdate(when: 'never' | 'hidden' | 'always', losesData: () => boolean) {
  const [build, setBuild] = useState<string | null>();

  // Deciding only right after a check keeps a page without a network from reloading into the browser's error page.
  const onChecked = useEffectEvent((found: string | null, elapsedMs: number) => {
    setBuild(found);
    const isWelcome = document.hidden ? when !== 'never' : when === 'always' && elapsedMs > noticeMs;
    if (found && found !== 'same' && isWelcome && isReloadDue(found) && !losesData()) reloadFor(found);
  });

  useEffect(() => {
    const listening = new AbortController();
    const { signal } = listening;
    const start = performance.now();
    let timer: ReturnType<typeof setTimeout> | undefined;
    async function check(pauseMs: number) {
      const found = await fetchBuild().catch(() => null);
      if (signal.aborted) return;
      clearTimeout(timer);
      timer = setTimeout(() => void check(Math.min(1.5 * pauseMs, longestPauseMs)), pauseMs);
      onChecked(found, performance.now() - start);
    }
    const restart = () => void check(firstPauseMs);
    restart();
    document.addEventListener('visibilitychange', restart, { signal });
    addEventListener('online', restart, { signal });
    return () => {
      listening.abort();
      clearTimeout(timer);
    };
  }, []);

  function reload() {
    if (losesData() && !confirm('This browser has not stored all of your changes. Reload, and lose them?')) return;
    reloadFor(build ?? 'unknown');
  }

  function update(): Update {
    if (build === undefined) return 'checking';
    if (build === null) return 'unreachable';
    if (build === 'same') return 'none';
    return reloads[build] ? 'not-loaded' : 'available';
  }

  return { update: update(), reload };
}
