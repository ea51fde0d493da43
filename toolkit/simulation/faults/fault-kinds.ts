/**
 * The fault catalog: each kind of fault with its description, its frequency, and the roles that it can target. Faults
 * that are specific to pages, or to mixed code versions, are not simulated; they are listed with the reason.
 */

/** The category of a fault, such as `network` or `storage`. */
export type FaultCategory = 'network' | 'process' | 'clock' | 'storage' | 'cluster' | 'people';

/** Describes one kind of fault. */
export interface FaultKindInfo {
  readonly category: FaultCategory;
  /** A short description. */
  readonly what: string;
  /** How often the fault is chosen, relative to the others in its category. */
  readonly weight: number;
}

/** A kind of fault that the simulator can inject. docs/internals/simulation.md describes each. */
export type FaultKind =
  | 'loss'
  | 'delay'
  | 'reorder'
  | 'duplicate'
  | 'one-way'
  | 'partition'
  | 'partial-partition'
  | 'isolate-leader'
  | 'isolate-follower'
  | 'deaf-proposer'
  | 'flapping'
  | 'swizzle'
  | 'full-queue'
  | 'reopened-channel'
  | 'crash-at-effect'
  | 'crash-in-write'
  | 'crash-majority'
  | 'crash-loop'
  | 'leave'
  | 'freeze'
  | 'frozen-hours'
  | 'slow-cpu'
  | 'blocked-loop'
  | 'background-timers'
  | 'duplicated-tab'
  | 'clock-skew'
  | 'clock-step'
  | 'clock-frozen'
  | 'clock-coarse'
  | 'slow-disk'
  | 'full-disk'
  | 'write-error'
  | 'read-error'
  | 'aborted-write'
  | 'torn-tail'
  | 'half-snapshot'
  | 'blocked-open'
  | 'eviction'
  | 'corrupt-store'
  | 'stores-disagree'
  | 'add'
  | 'promote'
  | 'demote'
  | 'remove'
  | 'remove-leader'
  | 'replace'
  | 'two-operators'
  | 'transfer'
  | 'campaign'
  | 'removed-returns'
  | 'part-two'
  | 'other-role'
  | 'expel'
  | 'forge'
  | 'hold-back'
  | 'overreach'
  | 'leaked-link'
  | 'abdicate';

/** All kinds of fault, in the order in which they are chosen and reported. */
export const faultKinds: Readonly<Record<FaultKind, FaultKindInfo>> = {
  loss: { category: 'network', what: 'messages are lost', weight: 2 },
  delay: { category: 'network', what: 'messages take long, some very long', weight: 2 },
  reorder: { category: 'network', what: 'messages overtake each other', weight: 2 },
  duplicate: { category: 'network', what: 'messages come twice, or again minutes later', weight: 2 },
  'one-way': { category: 'network', what: 'messages between two members are dropped in one direction', weight: 2 },
  partition: { category: 'network', what: 'the group is split into a majority and a minority', weight: 3 },
  'partial-partition': { category: 'network', what: 'a bridge, or a ring of majorities', weight: 3 },
  'isolate-leader': { category: 'network', what: 'the leader is cut off, perhaps with its learners', weight: 5 },
  'isolate-follower': { category: 'network', what: 'a follower is cut off until it needs a snapshot', weight: 2 },
  'deaf-proposer': { category: 'network', what: 'a member receives nothing until its session has expired', weight: 2 },
  flapping: { category: 'network', what: 'a link breaks and returns again and again', weight: 2 },
  swizzle: { category: 'network', what: 'links are clogged one by one, and unclogged in another order', weight: 2 },
  'full-queue': { category: 'network', what: 'a link accepts no more messages', weight: 2 },
  'reopened-channel': { category: 'network', what: 'a link is replaced while messages are in flight', weight: 3 },
  'crash-at-effect': { category: 'process', what: 'a process dies between two of its effects', weight: 4 },
  'crash-in-write': { category: 'process', what: 'a process dies while its disk is writing', weight: 4 },
  'crash-majority': { category: 'process', what: 'a majority dies together', weight: 1 },
  'crash-loop': { category: 'process', what: 'a process dies again and again', weight: 1 },
  leave: { category: 'process', what: 'a page is closed by its user, and opened again', weight: 4 },
  freeze: { category: 'process', what: 'a process is frozen, for less or more than an election timeout', weight: 3 },
  'frozen-hours': { category: 'process', what: 'a tab is frozen for hours', weight: 1 },
  'slow-cpu': { category: 'process', what: 'every event takes long', weight: 1 },
  'blocked-loop': { category: 'process', what: 'the event loop is blocked between input and output', weight: 2 },
  'background-timers': { category: 'process', what: 'timers fire once a second, then once a minute', weight: 2 },
  'duplicated-tab': { category: 'process', what: 'a second process opens the same store', weight: 3 },
  'clock-skew': { category: 'clock', what: 'a clock runs fast or slow by a tenth', weight: 2 },
  'clock-step': { category: 'clock', what: 'a wall clock jumps by up to a hundred years', weight: 1 },
  'clock-frozen': { category: 'clock', what: 'a clock stands still', weight: 1 },
  'clock-coarse': { category: 'clock', what: 'a clock shows coarse steps', weight: 1 },
  'slow-disk': { category: 'storage', what: 'writes take 10 to 1,000 ms', weight: 3 },
  'full-disk': { category: 'storage', what: 'a disk fills up after a few more writes', weight: 3 },
  'write-error': { category: 'storage', what: 'a write fails', weight: 2 },
  'read-error': { category: 'storage', what: 'the store cannot be read at the start', weight: 1 },
  'aborted-write': { category: 'storage', what: 'a write is reported as failed, but took effect', weight: 1 },
  'torn-tail': { category: 'storage', what: 'only some of the pending writes reach the disk', weight: 2 },
  'half-snapshot': { category: 'storage', what: 'a process dies while it writes a snapshot', weight: 2 },
  'blocked-open': { category: 'storage', what: 'opening the store takes minutes', weight: 1 },
  eviction: { category: 'storage', what: 'a store is lost, and the process comes back as a new member', weight: 1 },
  'corrupt-store': { category: 'storage', what: 'a store is damaged, and its member refuses to start', weight: 1 },
  'stores-disagree': { category: 'storage', what: 'the snapshot is missing, but not the log', weight: 1 },
  add: { category: 'cluster', what: 'a new member becomes a learner', weight: 3 },
  promote: { category: 'cluster', what: 'a learner becomes a voter', weight: 3 },
  demote: { category: 'cluster', what: 'a voter becomes a learner', weight: 2 },
  remove: { category: 'cluster', what: 'a member is removed', weight: 2 },
  'remove-leader': { category: 'cluster', what: 'the leader is removed', weight: 2 },
  replace: { category: 'cluster', what: 'voters are replaced through a joint configuration', weight: 2 },
  'two-operators': { category: 'cluster', what: 'two changes are proposed at the same moment', weight: 2 },
  transfer: { category: 'cluster', what: 'leadership is transferred, also during a change of membership', weight: 3 },
  campaign: { category: 'cluster', what: 'a member campaigns at once, perhaps while its leader is cut off', weight: 3 },
  'removed-returns': { category: 'cluster', what: 'a removed member comes back with its old log', weight: 1 },
  'part-two': { category: 'cluster', what: 'two voters are partitioned, and one leaves or a third joins', weight: 4 },
  'other-role': { category: 'people', what: 'an owner changes the role of a user', weight: 3 },
  expel: { category: 'people', what: 'an owner removes a user, who rejoins with an invite', weight: 3 },
  forge: { category: 'people', what: 'a command has a forged author or a non-canonical signature', weight: 4 },
  'hold-back': { category: 'people', what: 'a command arrives after its author was removed and readmitted', weight: 2 },
  overreach: { category: 'people', what: 'a user attempts an action that requires a higher role', weight: 3 },
  'leaked-link': {
    category: 'people',
    what: 'strangers and former members use an invite, even after it expired',
    weight: 3,
  },
  abdicate: { category: 'people', what: 'the owners transfer ownership to a user who never returns', weight: 1 },
};

/** The names of all kinds of fault. */
export const allFaultKinds: readonly FaultKind[] = Object.keys(faultKinds) as FaultKind[];

/** Returns whether a kind of fault tests access control, and so needs a machine that defines `may`. */
export const isAccessControlFault = (kind: FaultKind): boolean => faultKinds[kind].category === 'people';

/** The role of a process when a fault hits it; `group` for a fault that hits many at once. */
export type FaultRole = 'leader' | 'follower' | 'pre-candidate' | 'candidate' | 'learner' | 'down' | 'group';

export const faultRoles: readonly FaultRole[] = [
  'leader',
  'follower',
  'pre-candidate',
  'candidate',
  'learner',
  'down',
  'group',
];

const voting: readonly FaultRole[] = ['leader', 'follower', 'pre-candidate', 'candidate'];
const running: readonly FaultRole[] = [...voting, 'learner'];

/** The possible target roles of the fault kinds that do not target an arbitrary running process. */
const special: Readonly<Partial<Record<FaultKind, readonly FaultRole[]>>> = {
  loss: ['group'],
  delay: ['group'],
  reorder: ['group'],
  duplicate: ['group'],
  partition: ['group'],
  'partial-partition': ['group'],
  swizzle: ['group'],
  'crash-majority': ['group'],
  'one-way': [...running, 'down'],
  flapping: [...running, 'down'],
  'full-queue': [...running, 'down'],
  'reopened-channel': [...running, 'down'],
  'isolate-leader': ['leader'],
  'isolate-follower': ['follower', 'pre-candidate', 'candidate', 'learner'],
  eviction: voting,
  'corrupt-store': voting,
  'stores-disagree': voting,
  add: ['learner', 'down'],
  promote: ['learner', 'down'],
  demote: [...voting, 'down'],
  remove: [...voting, 'down'],
  replace: [...voting, 'down'],
  'remove-leader': ['leader'],
  'part-two': ['leader'],
  'two-operators': ['leader'],
  transfer: ['leader'],
  campaign: ['follower', 'pre-candidate', 'candidate', 'learner'],
  'removed-returns': ['down'],
};

/** Returns the roles that a fault of this kind can target. */
export function rolesOf(kind: FaultKind): readonly FaultRole[] {
  return special[kind] ?? running;
}

/** Faults that are not simulated, and why. */
export const faultsElsewhere: readonly (readonly [string, string])[] = [
  ['interleaved or truncated fragments', 'enabled for a whole run, in which frames are sent as fragments'],
  ['writes that complete out of order across stores', 'in every run, because each disk has its own latency'],
  [
    'loss of acknowledged writes (relaxed durability)',
    'not simulated: it violates the storage contract, so stores report their durability level instead',
  ],
  ['a bit flip in an entry', "detected by checksums in the stores' own tests, and modelled here as `corrupt-store`"],
  ['mixed library versions', 'not simulated: `test/released` runs the previous release next to the current code'],
  ['a restart with a changed configuration file', 'not applicable: the configuration is in the log'],
];
