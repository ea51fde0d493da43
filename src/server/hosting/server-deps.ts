/** The collaborators that registration, expiry, restore and recovery work with. `ServerCore` creates them. */
import type { Clock } from '../../clock.ts';
import type { Host } from '../../host/host.ts';
import type { ServerKey } from '../../features/server-client/server-public-key.ts';
import type { LevelDatabase } from '../../storage/key-value/leveldb.ts';
import type { Backups } from './backup/backups.ts';
import type { GroupIndex } from './group-index.ts';
import type { HostedGroups } from './hosted-groups.ts';
import type { ServerFiles } from './backup/server-files.ts';
import type { ServerSettings } from './server-settings.ts';
import type { SizeLimit } from './size-limit.ts';

export interface ServerDeps {
  readonly settings: ServerSettings;
  readonly key: ServerKey;
  readonly clock: Clock;
  readonly files: ServerFiles;
  readonly host: Host;
  readonly database: LevelDatabase;
  readonly index: GroupIndex;
  readonly groups: HostedGroups;
  readonly sizeLimit: SizeLimit;
  readonly backups: Backups | null;
}
