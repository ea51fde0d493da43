/** The landing page. Its text and layout are static, and the cluster loads afterwards. */
import { probeLinks } from '../cluster/link-probe.ts';

const place = document.querySelector('#cluster');
const score = document.querySelector('#score');
if (place === null || score === null) throw new Error('the page has no place for the cluster');

// The members leave their group when the page enters the back-forward cache.
addEventListener('pageshow', ({ persisted }) => {
  if (persisted) location.reload();
});

try {
  if (!isSecureContext) throw new Error('Browsers run Flotilla only at an https address, or on localhost.');
  const probing = probeLinks();
  const { showCluster } = await import('./boat-cluster.tsx');
  await showCluster(place, score, probing);
} catch (error) {
  const reason = error instanceof Error ? error.message : String(error);
  place.querySelector('p')?.replaceChildren(`The cluster cannot start. ${reason}`);
}
