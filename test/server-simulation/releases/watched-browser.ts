/** A browser whose replicas the checks can inspect, including those that its pages cannot see. */
import type { Clock } from '../../../src/clock.ts';
import type { FeatureContext, Features } from '../../../src/host/feature-context.ts';
import { Host, type HostDeps } from '../../../src/host/host.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import { Browser } from '../browser.ts';

export class WatchedBrowser extends Browser {
  /** By the process of the tab, from the moment at which it starts to open the group. */
  readonly contexts: WeakMap<Clock, FeatureContext> = new WeakMap();
  /** Called with each message that reaches the member of one of its tabs. */
  onMessage: (message: MemberMessage) => void = () => undefined;
  /** The invite with which it has first opened the group. */
  link: string | null = null;

  protected override createHost(deps: HostDeps): Host {
    const acceptMessage = (message: MemberMessage): boolean => {
      this.onMessage(message);
      return true;
    };
    const load: Features['load'] = async (opening) => {
      const loaded = await deps.features.load(opening);
      return {
        ...loaded,
        create: (context) => {
          this.contexts.set(deps.clock, context);
          const features = loaded.create(context);
          features.list.push({ acceptMessage });
          return features;
        },
      };
    };
    return new Host({ ...deps, features: { ...deps.features, load } });
  }
}
