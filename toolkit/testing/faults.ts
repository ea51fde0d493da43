/** The named faults that `runScenario` and `playNemesis` can inject into any cluster. */
import type { Random } from '../../src/core/random.ts';
import { quietWaitsMs } from './busy-agreement.ts';
import type { ClusterServer } from './cluster.ts';
import { aCluster } from './cluster-arguments.ts';
import type { RegisterCluster } from './cluster-clients.ts';

/** A member of a `RegisterCluster`. */
type Member = RegisterCluster['members'][number];

/** The cluster and its members' roles at the moment a fault is injected. */
export interface Scene {
  /** The cluster under test. */
  readonly cluster: RegisterCluster;
  /** The current leader. If a server leads the group, a member stands in for it, preferably the one that votes. */
  readonly leader: Member;
  /** The open members other than the leader. */
  readonly others: readonly Member[];
  /** The seeded source of the fault's random choices. */
  readonly random: Random;
}

export async function sceneOf(cluster: RegisterCluster, random: Random): Promise<Scene> {
  const found = await cluster.untilLeader();
  const leader = cluster.members.includes(found) ? found : await votingMember(cluster.members);
  return { cluster, leader, others: cluster.members.filter((member) => member.isOpen && member !== leader), random };
}

/** Returns the first awake member that votes, or else the first awake member. */
export async function votingMember(members: readonly Member[]): Promise<Member> {
  const awake = members.filter(({ isAwake }) => isAwake);
  const statuses = await Promise.all(awake.map((member) => member.status()));
  const place = statuses.findIndex(({ member }) =>
    member.members.some(({ id, kind }) => id === member.id && kind === 'voter'),
  );
  return awake[place] ?? first(awake);
}

/** Injects a fault into a cluster. `restore` removes it. */
export type Strike = (scene: Scene) => Promise<unknown>;

/** Splits `others` into two halves. If the count is odd, the second half is the larger. */
function halves(others: readonly Member[]): [readonly Member[], readonly Member[]] {
  const middle = Math.floor(others.length / 2);
  return [others.slice(0, middle), others.slice(middle)];
}

/**
 * Returns the first member of `others`.
 * @throws Error if `others` is empty
 */
export function first(others: readonly Member[]): Member {
  const [member] = others;
  if (member === undefined) throw new Error('this fault requires at least two open members');
  return member;
}

/** Returns the server whose links the link faults affect, if there is one. */
function targetServer(cluster: RegisterCluster): ClusterServer | undefined {
  return cluster.serverLinkFaults ? cluster.hostingServer : undefined;
}

/** Returns the roles in a partition. Beside a server, the voting browser comes last, and so is in the majority. */
function partitionRoles({ cluster, leader, others }: Scene): {
  readonly leader: Member | ClusterServer;
  readonly others: readonly Member[];
} {
  const server = targetServer(cluster);
  return server === undefined ? { leader, others } : { leader: server, others: [...others, leader] };
}

/** Disturbs each link of the scene's leader, and of the server unless `serverLinkFaults` is false. */
export async function eachLeaderLink(
  { cluster, leader, others }: Scene,
  disturb: (leader: Member | ClusterServer, member: Member) => Promise<unknown>,
): Promise<void> {
  const server = targetServer(cluster);
  for (const member of others) await disturb(leader, member);
  if (server !== undefined) await each([leader, ...others], (member) => disturb(server, member));
}

/** The name of a built-in fault in `clusterFaults`. */
export type ClusterFault =
  | 'leader in the minority'
  | 'leader in the majority'
  | 'bridge'
  | 'leader hears no one'
  | 'leader is not heard'
  | 'leader isolated'
  | 'leader offline'
  | 'leader frozen'
  | 'leader hidden'
  | 'leader killed'
  | 'leader closed'
  | 'slow links'
  | 'lossy links'
  | 'full storage'
  | 'wrong clock'
  | 'signaling gone'
  | 'rolling reloads'
  | 'all killed at once';

/** The built-in faults, by name. Each works on both virtual clusters and real tabs. */
export const clusterFaults: Readonly<Record<ClusterFault, Strike>> = {
  'leader in the minority': (scene) => {
    const { leader, others } = partitionRoles(scene);
    const [few] = halves(others.slice(1));
    return scene.cluster.partition(
      [leader, ...few],
      others.filter((member) => !few.includes(member)),
    );
  },
  'leader in the majority': (scene) => {
    const { leader, others } = partitionRoles(scene);
    const [few, many] = halves(others);
    return scene.cluster.partition([leader, ...many], few);
  },
  /** Sides that cannot reach each other. Only the scene's leader reaches all. A server is a side of its own. */
  bridge: ({ cluster, others }) => {
    const server = targetServer(cluster);
    if (server === undefined) return cluster.partition(...halves(others));
    return cluster.partition(...halves(others).filter((side) => side.length > 0), [server]);
  },
  'leader hears no one': (scene) => eachLeaderLink(scene, (leader, member) => scene.cluster.cut(member, leader)),
  'leader is not heard': (scene) => eachLeaderLink(scene, (leader, member) => scene.cluster.cut(leader, member)),
  'leader isolated': ({ cluster, leader }) => cluster.isolate(leader),
  'leader offline': ({ leader }) => leader.offline(),
  'leader frozen': ({ leader }) => leader.freeze(),
  'leader hidden': ({ leader }) => leader.hide(),
  'leader killed': ({ leader }) => leader.crash(),
  'leader closed': ({ leader }) => leader.close(),
  'slow links': (scene) =>
    eachLeaderLink(scene, (leader, member) => scene.cluster.slow(leader, member, 50 + scene.random.below(300))),
  'lossy links': (scene) => eachLeaderLink(scene, (leader, member) => scene.cluster.lossy(leader, member, 0.2)),
  'full storage': ({ others }) => first(others).fillStorage(),
  'wrong clock': ({ leader }) => leader.jumpClock(3_600_000),
  'signaling gone': ({ cluster }) => cluster.signaling.down(),
  'rolling reloads': ({ leader, others }) => each([...others, leader], (member) => member.reload()),
  'all killed at once': async ({ cluster, leader, others }) => {
    const members = [leader, ...others];
    await each(members, async (member) => {
      // Real tabs may share a browser, so an earlier `kill` may already have closed this member.
      if (member.isOpen) await cluster.kill(member);
    });
    await each(members, (member) => member.reopen());
  },
};

/** The faults that miss a server with `serverLinkFaults: false`. */
const linkFaults: ReadonlySet<ClusterFault> = new Set([
  'leader in the minority',
  'leader in the majority',
  'bridge',
  'leader hears no one',
  'leader is not heard',
  'slow links',
  'lossy links',
]);

/**
 * Returns a sentence that names the played faults that missed the group's server, or no sentence if none did.
 * @internal
 */
export function describeMissedFaults(
  cluster: Pick<RegisterCluster, 'hostingServer' | 'serverLinkFaults'>,
  played: readonly ClusterFault[],
): readonly string[] {
  const missed = played.filter((fault) => linkFaults.has(fault));
  if (cluster.hostingServer === undefined || cluster.serverLinkFaults || missed.length === 0) return [];
  return [
    `${missed.length} of ${played.length} faults could not matter (${[...new Set(missed)].join(', ')}): they affected ` +
      "only the links between browsers, and this group's commands go through its server. Remove " +
      '`serverLinkFaults: false` from `openCluster` or `cluster`',
  ];
}

/** Runs `action` for each item sequentially, because real pages share a browser. */
async function each<Item>(items: readonly Item[], action: (item: Item) => Promise<unknown>): Promise<void> {
  for (const item of items) await action(item);
}

/**
 * Undoes all faults, reopens closed members, reloads stopped ones, and waits until the members have a leader and have
 * converged. If they keep committing, it reads through each of them instead.
 */
export async function restore(cluster: RegisterCluster): Promise<void> {
  aCluster(cluster, 'cluster');
  await recover(cluster, () => quietWaitsMs.clients);
}

/** Like `restore`, with the `quietWaitMs` of `untilConverged`. */
export async function recover(cluster: RegisterCluster, quietWaitMs: () => number): Promise<void> {
  await cluster.heal();
  for (const member of cluster.members) {
    if (!member.isOpen) await member.reopen();
    // A member whose storage stayed full has stopped, and needs a reload.
    else if ((await member.status()).stopped !== null) await member.reload();
  }
  await cluster.untilLeader();
  await cluster.untilConverged({ ignoresVoters: true, quietWaitMs });
}
