/**
 * Stands in for the features of a server until they have loaded, so that opening a group does not wait for them. Their
 * hooks then replace those of the stand-in.
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { serverFeatures, ServerFeaturesInit } from './server-features.ts';

export type LoadServer = () => Promise<{ readonly serverFeatures: typeof serverFeatures }>;

export function deferredServer(context: FeatureContext, init: ServerFeaturesInit, load: LoadServer): GroupFeature {
  let loaded: GroupFeature | undefined;
  let problem: string | null = null;
  const feature: GroupFeature = {
    status: () => (init.mayWrite ? { server: { isKept: false, problem } } : {}),
    // The first change follows the attachment at once. A later one retries a failed load.
    onSignalingChanged() {
      load().then(
        (code) => Object.assign(feature, (loaded ??= code.serverFeatures(context, init))),
        () => {
          problem = 'the server is not saving this group: reload the page';
          context.group.changed();
        },
      );
    },
  };
  return feature;
}
