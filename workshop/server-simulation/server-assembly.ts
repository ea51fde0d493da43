/** Assembles the server's parts as `src/node/serve/server.ts` does, without HTTP, backups and the operator's socket. */
import { performance } from 'node:perf_hooks';
import type { Invite } from '../../src/identity/invite.ts';
import { makeServerKey, type ServerKey } from '../../src/identity/server-public-key.ts';
import type { AnyGroup } from '../../src/node/always-on.ts';
import { openHostWith } from '../../src/node/node-host.ts';
import { GroupIndex } from '../../src/node/serve/group-index.ts';
import { KeptGroups, type KeptGroupsInit, type KeepRefusal } from '../../src/node/serve/kept-groups.ts';
import { ServerTopics } from '../../src/node/serve/server-topics.ts';
import type { LevelDatabase } from '../../src/storage/leveldb.ts';
import { socketConnect } from '../../src/transport/socket/socket-connection.ts';
import { SocketDoor } from '../../src/transport/socket/socket-door.ts';

export interface ServerAssembly {
  readonly key: ServerKey;
  readonly topics: ServerTopics;
  readonly door: SocketDoor;
  readonly groups: readonly AnyGroup[];
  keep(invite: Invite, owner: string | null): Promise<KeepRefusal | null>;
  readiness(): { readonly status: string };
  close(): Promise<void>;
}

function refuseToDial(): never {
  throw new Error('a server opens no connections');
}

export async function assembleServer(
  database: LevelDatabase,
  settings: Omit<KeptGroupsInit, 'host' | 'database' | 'index' | 'topics'>,
): Promise<ServerAssembly> {
  // The real load of this thread would differ from run to run.
  performance.eventLoopUtilization = () => ({ idle: 1, active: 0, utilization: 0 });
  const keyText = (await database.note('key')) ?? JSON.stringify(await makeServerKey());
  await database.writeNotes([['key', keyText]]);
  const index = await GroupIndex.open(database, (group, { message }) => settings.advise(`group ${group}`, message));
  const [topics, door] = [new ServerTopics(), new SocketDoor(() => `${settings.signaling}/link`)];
  const host = await openHostWith(database, {
    openWebSocket: () => topics.connect(),
    connect: socketConnect({ open: refuseToDial, door, otherwise: null }),
    configuration: {},
  });
  const kept = new KeptGroups({ ...settings, host, database, index, topics });
  return {
    key: JSON.parse(keyText) as ServerKey,
    topics,
    door,
    get groups() {
      return kept.groups;
    },
    keep: (invite, owner) => kept.keep(invite, owner),
    readiness: () => ({
      status: kept.storageProblem !== null ? 'not-storing' : kept.stuck.length > 0 ? 'no-majority' : 'ok',
    }),
    close: () => kept.close(),
  };
}
