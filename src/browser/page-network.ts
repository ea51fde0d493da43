/** Translates the browser's network and lifecycle events into `NetworkEvent`s. Used by `browser-host.ts`. */
import type { NetworkEvent } from '../transport/network-events.ts';

/** `Navigator` with the Network Information API, which only Chromium has. */
type AnyNavigator = Navigator & { readonly connection?: EventTarget & { readonly type?: string } };

/** Calls `report` for each event, until `signal` is aborted. */
export function watchNetwork(report: (event: NetworkEvent) => void, signal: AbortSignal): void {
  const { connection }: AnyNavigator = navigator;
  let type = connection?.type;
  const resumed = (): void => report('resumed');
  addEventListener('online', () => report('online'), { signal });
  addEventListener('offline', () => report('offline'), { signal });
  addEventListener('pageshow', resumed, { signal });
  // These two are dispatched at the document, and pass the window in the capture phase.
  const capturing = { signal, capture: true };
  addEventListener('resume', resumed, capturing);
  addEventListener('visibilitychange', () => document.visibilityState === 'hidden' || resumed(), capturing);
  // `change` also fires for each new bandwidth estimate, so only another type proves that the network has changed.
  const changed = (): void => {
    report(type === connection?.type ? 'resumed' : 'online');
    type = connection?.type;
  };
  connection?.addEventListener('change', changed, { signal });
}
