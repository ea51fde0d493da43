/** The collaborators that registration, expiry, restore and recovery work with. `ServerCore` creates them. */
import type { ServerKey } from '../../../features/server-client/server-public-key.ts';
import type { ExpiredNamespace } from './expired-namespace.ts';
import type { HostedGroups } from './hosted-groups.ts';
import type { ServerFiles } from '../catalog/server-files.ts';
import type { HostingDeps } from './hosting-context.ts';

export interface ServerDeps extends HostingDeps {
  readonly key: ServerKey;
  readonly files: ServerFiles;
  readonly expired: ExpiredNamespace;
  readonly groups: HostedGroups;
}
