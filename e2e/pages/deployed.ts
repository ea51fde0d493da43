/**
 * A test page that opens a group and can use every public member of it. With `?access-control`, the machine defines
 * `may`.
 */
import {
  createGroup,
  defineMachine,
  type Group,
  type HostId,
  joinGroup,
  openGroup,
  RaftError,
} from '../../src/index.ts';

type Counter = Group<number, string, number>;

/** The member of `Group` that is marked `@internal`. */
type InternalMember = 'control';

const counter = {
  name: 'counter',
  initial: 0,
  apply: (count: number, _command: string) => ({ state: count + 1, result: count + 1 }),
};
const machine =
  location.search === '?access-control' ? defineMachine({ ...counter, may: 'editor' }) : defineMachine(counter);
// Without the autopilot, the creator remains the only voter and therefore the leader.
const options = { machine, iceServers: [], autopilot: false, history: true, snapshots: { retain: 3 } } as const;

/** Returns another reference to the open group, which can be closed without stopping the group. */
const share = (): Promise<Counter> => openGroup(options);

/** A use of each public member. A member that is added to `Group` does not compile until it has an entry here. */
const uses: Record<Exclude<keyof Counter, InternalMember>, (group: Counter) => unknown> = {
  propose: (group) => group.propose('+1'),
  id: (group) => group.id,
  memberId: (group) => group.memberId,
  invite: (group) => group.invite,
  readOnlyInvite: (group) => group.readOnlyInvite,
  me: (group) => group.me,
  region: (group) => group.region,
  state: (group) => group.state,
  optimistic: (group) => group.optimistic,
  pending: (group) => group.pending,
  pendingInOtherTabs: (group) => group.pendingInOtherTabs.subscribe(() => undefined)(),
  predict: (group) => group.pending.map((entry) => group.predict(entry)),
  restored: (group) => group.restored,
  changedAt: (group) => group.changedAt,
  minDurableCopies: (group) => group.minDurableCopies,
  time: (group) => group.time(),
  status: (group) => group.status(),
  sinceLeaderContact: (group) => group.sinceLeaderContact(),
  metrics: (group) => group.metrics(),
  describe: (group) => group.describe(),
  diagnose: (group) => group.diagnose(),
  digest: (group) => group.digest(),
  log: (group) => group.log(10),
  getSnapshot: (group) => group.getSnapshot(),
  subscribe: (group) => group.subscribe(() => undefined)(),
  select: (group) => group.select(String, { optimistic: true }).getSnapshot(),
  on: (group) => group.on('trace', () => undefined)(),
  read: (group) => group.read(),
  barrier: (group) => group.barrier(),
  waitFor: (group) => group.waitFor(1),
  upgrade: (group) => group.upgrade(),
  versions: (group) => group.versions,
  setMinDurableCopies: (group) => group.setMinDurableCopies(1),
  snapshot: (group) => group.snapshot(),
  rename: (group) => group.rename('renamed'),
  setRoomName: (group) => group.setRoomName(group.id),
  setFindable: (group) => group.setFindable(true),
  recover: (group) => group.recover({ acceptDataLoss: true }),
  serverLoss: (group) => group.serverLoss,
  split: (group) => group.split,
  yieldState: (group) => group.yieldState,
  yieldSide: (group) => group.yieldSide(),
  cancelYield: (group) => group.cancelYield(),
  yieldToSurvivor: (group) => group.yieldToSurvivor(),
  dismissSplit: (group) => group.dismissSplit(),
  acceptReplay: (group) => group.acceptReplay(),
  sendAnyway: (group) => group.sendAnyway(),
  size: (group) => group.size(),
  listCopies: (group) => group.listCopies(),
  history: async ({ history }) => Promise.all((await history.list()).map((entry) => history.read(entry))),
  presence: (group) => group.presence.set({ name: group.memberId }),
  users: (group) => group.users.linkDevice(),
  invites: (group) => group.invites.create(),
  members: (group) => group.members.unban('A'.repeat(22) as HostId),
  commands: (group) => Promise.all([group.commands().next(), group.propose('+1')]),
  runInOneTab: (group) =>
    new Promise<void>((resolve) => {
      group.runInOneTab(() => resolve());
      if (group.status().member.leader !== group.memberId) resolve();
    }),
  close: async () => (await share()).close(),
  closeWhenSettled: async () => (await share()).closeWhenSettled(),
  [Symbol.asyncDispose]: async () => (await share())[Symbol.asyncDispose](),
};

export interface DeployedPage {
  /** Creates a group, and returns an invite that grants the creator's rights. */
  create(signaling: string): Promise<string>;
  join(invite: string): Promise<void>;
  /** Opens the group that another tab has stored. */
  open(): Promise<void>;
  group(): Counter;
  /** Uses every member in turn, and returns the error codes of those that fail. */
  useAll(): Promise<Record<string, string>>;
}

let opened: Counter | null = null;

const deployed: DeployedPage = {
  async create(signaling) {
    opened = await createGroup({ ...options, signaling });
    return opened.me === null ? opened.invite : opened.invites.create({ role: 'owner' });
  },
  async join(invite) {
    opened = await joinGroup({ ...options, invite });
  },
  async open() {
    opened = await share();
  },
  group() {
    if (opened === null) throw new Error('no group is open');
    return opened;
  },
  async useAll() {
    const failures: Record<string, string> = {};
    for (const name of Reflect.ownKeys(uses) as (keyof typeof uses)[]) {
      try {
        await uses[name](deployed.group());
      } catch (error) {
        failures[String(name)] = error instanceof RaftError ? error.code : String(error);
      }
    }
    return failures;
  },
};

Object.assign(globalThis, { deployed });
