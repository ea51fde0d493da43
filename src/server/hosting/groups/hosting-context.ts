/** What `HostedGroups` shares with the classes that load and maintain its groups: dependencies and shutdown state. */
import type { Clock } from '../../../clock.ts';
import type { Host } from '../../../host/host.ts';
import type { GroupId } from '../../../ids.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import type { Backups } from '../backup/backups.ts';
import type { GroupIndex } from '../catalog/group-index.ts';
import type { LoadLimit } from './load-limit.ts';
import type { PageConnections } from '../connections/page-connections.ts';
import { messageOf, type ServerSettings } from '../catalog/server-settings.ts';
import type { ServerTopics } from '../connections/server-topics.ts';

export interface HostingDeps {
  readonly settings: ServerSettings;
  readonly clock: Clock;
  readonly host: Host;
  readonly database: LevelDatabase;
  readonly index: GroupIndex;
  readonly topics: ServerTopics;
  readonly connections: PageConnections;
  readonly loadLimit: LoadLimit;
  readonly backups: Backups | null;
  /**
   * Returns this server's address without its key. It replaces an invite's address, so the server dials no other host.
   */
  readonly url: () => string;
  /** Recovers a group that waits for a member whose store this server has lost. */
  readonly recoverLost: (group: GroupId) => Promise<unknown>;
}

export class HostingContext {
  readonly deps: HostingDeps;
  /** Whether the server is shutting down. */
  isClosing = false;

  constructor(deps: HostingDeps) {
    this.deps = deps;
  }

  /** Logs the failure of a background step as a database problem instead of rejecting. Ignores it during shutdown. */
  inBackground(step: Promise<unknown>): void {
    step.catch((error: unknown) => {
      if (!this.isClosing) this.deps.settings.logProblem('data', messageOf(error));
    });
  }
}
