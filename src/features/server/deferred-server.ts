/** Stands in for the features of a server until they have loaded, so that opening a group does not wait for them. */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { serverFeatures, ServerFeaturesInit } from './server-features.ts';

export type LoadServer = () => Promise<{ readonly serverFeatures: typeof serverFeatures }>;

export function deferredServer(context: FeatureContext, init: ServerFeaturesInit, load: LoadServer): GroupFeature {
  let list: readonly GroupFeature[] | undefined;
  const unregistered = init.mayWrite ? { server: { isKept: false, problem: null } } : {};
  return {
    status: () => list?.at(-1)?.status?.() ?? unregistered,
    onOptionsMerged: (options) => list?.forEach((feature) => feature.onOptionsMerged?.(options)),
    onPeerConnected: (peer) => list?.forEach((feature) => feature.onPeerConnected?.(peer)),
    onPeerDisconnected: (peer) => list?.forEach((feature) => feature.onPeerDisconnected?.(peer)),
    onDetached: () => list?.forEach((feature) => feature.onDetached?.()),
    onSignalingChanged() {
      if (list !== undefined) for (const feature of list) feature.onSignalingChanged?.();
      // The first change follows the attachment at once. A later one retries a failed load.
      else
        load().then(
          (code) => (list ??= code.serverFeatures(context, init)),
          () => undefined,
        );
    },
  };
}
