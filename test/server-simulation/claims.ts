/** Records the claims of a store, and checks that a process claims a namespace once at a time. */
import type { NamespaceStore } from '../../src/server/namespaces/namespace-store.ts';
import type { Report } from './report.ts';

export function watchClaims(store: NamespaceStore, report: Report, who: string): NamespaceStore {
  const claim = store.claim.bind(store);
  const owned = new Set<string>();
  store.claim = async (name, options) => {
    const claimed = await claim(name, options);
    if ('process' in claimed) return claimed;
    if (owned.has(name)) report.fail('durability', `the name "${name}" is claimed twice`);
    owned.add(name);
    if (name === '' && store.hasPermanentRoot) return claimed;
    report.tell(`${who} claims the name ${name}`);
    report.count('name claimed');
    claimed.lost.addEventListener('abort', () => report.count('claim lost'));
    const release: typeof claimed.release = async (how) => {
      await claimed.release(how).finally(() => owned.delete(name));
      report.tell(`${who} ${how === 'keep' ? 'releases' : 'discards'} the name ${name}`);
      report.count(how === 'keep' ? 'name released' : 'name discarded');
    };
    return { ...claimed, release };
  };
  return store;
}
