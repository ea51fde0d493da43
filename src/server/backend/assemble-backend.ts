/** Creates what an application's server code calls, for a process, a Worker or a Durable Object. */
import { Backend, type BackendInit } from './backend.ts';
import { ChangeFeeds, type ChangeFeedsInit } from './feed/change-feeds.ts';

export interface BackendPartsInit extends BackendInit {
  readonly owner: ChangeFeedsInit['namespaces'];
}

export interface BackendParts {
  readonly backend: Backend;
  readonly feeds: ChangeFeeds;
}

export function assembleBackend(init: BackendPartsInit): BackendParts {
  const backend = new Backend(init);
  const feeds = new ChangeFeeds({ namespaces: init.owner, clock: init.clock, backend });
  return { backend, feeds };
}
