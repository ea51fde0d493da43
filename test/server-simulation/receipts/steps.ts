/** The random steps of the plan `receipts`. */
import type { SimServer } from '../server.ts';
import { backupEveryMs, type Circle } from './circle.ts';
import { heldMs, tripMs } from './results.ts';
import { settle } from './reunion.ts';
import type { Command } from './rules.ts';
import type { Sitting } from './sitting.ts';

export interface CircleStep {
  readonly name: string;
  readonly weight: number;
  /** Resolves with false if the step is not possible now. */
  readonly take: (circle: Circle) => Promise<boolean>;
}

const maxUsers = 5;

const drawCommand = ({ dice }: Circle): Omit<Command, 'id'> => ({ isSensitive: dice.chance(0.6) });

const writersOf = ({ sittings }: Circle): readonly Sitting[] =>
  [...sittings].filter(({ group, user }) => group !== null && user.role !== 'reader');

/** Makes a step of an action in a random tab. */
const inTab =
  (candidates: (circle: Circle) => readonly Sitting[], act: (sitting: Sitting, circle: Circle) => Promise<unknown>) =>
  async (circle: Circle): Promise<boolean> => {
    const sitting = circle.dice.pick(candidates(circle));
    if (sitting !== undefined) await act(sitting, circle);
    return sitting !== undefined;
  };

const anyTab = ({ sittings }: Circle): readonly Sitting[] => [...sittings];
const leaders = (circle: Circle): readonly Sitting[] => anyTab(circle).filter(({ isLeader }) => isLeader);

const write = (sitting: Sitting, circle: Circle): Promise<boolean> => sitting.write([drawCommand(circle)], 2000);

/** Makes a step that writes, and then does something else before the receipt is in the log. */
const afterWrite = (act: (author: Sitting, circle: Circle) => Promise<unknown>): CircleStep['take'] =>
  inTab(writersOf, async (sitting, circle) => {
    await write(sitting, circle);
    await circle.scheduler.sleep(circle.dice.pick([0, 0, 30, 700]));
    await act(sitting, circle);
  });

async function visit(circle: Circle): Promise<boolean> {
  const user = circle.dice.pick(circle.users.filter((one) => circle.sittingsOf(one).length === 0));
  if (user === undefined) return false;
  const sitting = circle.load(user);
  await circle.scheduler.until(() => sitting.group !== null, 2000);
  if (user.role !== 'reader' && circle.dice.chance(0.5)) await write(sitting, circle);
  return true;
}

async function invite(circle: Circle): Promise<boolean> {
  const { dice, users } = circle;
  if (users.length >= maxUsers) return false;
  circle.load(await circle.newUser(dice.chance(0.3) ? 'reader' : 'editor', dice.pick(['x', 'y'])));
  return true;
}

async function updateBrowser(circle: Circle): Promise<boolean> {
  const user = circle.dice.pick(circle.users);
  if (user === undefined) return false;
  for (const sitting of circle.sittingsOf(user)) await sitting.close('leaves');
  user.engine = user.engine === 'x' ? 'y' : 'x';
  circle.hasUpdate = true;
  circle.report.tell(`${user.name}'s browser is updated`);
  return true;
}

function goOffline(sitting: Sitting, { report, dice, scheduler }: Circle): Promise<void> {
  const forMs = dice.duration(300, 9000);
  report.tell(`${sitting.user.name} is offline for ${forMs} ms`);
  sitting.noteAccident();
  sitting.user.browser.computer.offlineUntil = scheduler.now + forMs;
  return Promise.resolve();
}

function burst(sitting: Sitting, circle: Circle): Promise<boolean> {
  const length = circle.dice.between(65, 110);
  return sitting.write(Array.from({ length }, () => drawCommand(circle)));
}

async function race(circle: Circle): Promise<boolean> {
  const writers = writersOf(circle);
  const first = circle.dice.pick(writers);
  const second = circle.dice.pick(writers.filter(({ user }) => user.engine !== first?.user.engine));
  if (first === undefined || second === undefined) return false;
  await Promise.all([write(first, circle), write(second, circle)]);
  return true;
}

/** Another user writes just after the window of a race, while the leader holds the first receipt. */
const answer = inTab(writersOf, async (first, circle) => {
  await first.write([{ isSensitive: true }], 2000);
  await circle.scheduler.sleep(tripMs);
  const second = circle.dice.pick(writersOf(circle).filter(({ user }) => user !== first.user));
  if (second !== undefined) await write(second, circle);
});

/** Makes a step that needs a server. */
const onServer =
  (act: (server: SimServer, circle: Circle) => Promise<boolean>) =>
  (circle: Circle): Promise<boolean> =>
    circle.server === null ? Promise.resolve(false) : act(circle.server, circle);

/** Cuts the server's power, and starts it again after `action`. */
async function crashServer(server: SimServer, circle: Circle, action?: () => void): Promise<boolean> {
  circle.report.tell('the server loses power');
  circle.results.accident({ victim: null, heldMs: heldMs.server });
  await server.whileDown(() => {
    server.losePower();
    action?.();
    return circle.scheduler.sleep(circle.dice.duration(100, 3000));
  });
  return true;
}

async function restartServer(server: SimServer, { report, results, scheduler }: Circle): Promise<boolean> {
  const { run } = server;
  report.tell('the server receives SIGTERM');
  // It appends the receipt that it holds, but not one that is on its way.
  results.accident({ victim: null, heldMs: 0 });
  run?.terminate();
  await scheduler.until(() => run?.process.isAlive !== true, 30_000);
  await server.untilServing();
  return true;
}

/** Deploys version 2. All tabs reload, and the owner's then upgrades the group. */
async function deploy(circle: Circle): Promise<boolean> {
  const { server, sittings, users, report, plan } = circle;
  const [owner] = users;
  if (circle.version === 2 || owner === undefined) return false;
  report.tell('version 2 is deployed');
  const open = new Set([owner, ...[...sittings].map(({ user }) => user)]);
  for (const sitting of [...sittings]) await sitting.close('leaves');
  circle.version = 2;
  if (server !== null && plan.server === 'backend') await restartServer(server, circle);
  for (const user of open) circle.load(user);
  return true;
}

/** Waits until all open tabs run with one state, so that an operator's step has a known start. */
const isCalm = async (circle: Circle): Promise<boolean> =>
  circle.sittings.size > 0 && writersOf(circle).some(({ isRunning }) => isRunning) && (await settle(circle));

async function writeSome(circle: Circle): Promise<void> {
  for (let left = circle.dice.between(1, 3); left > 0; left--) {
    await inTab(writersOf, write)(circle);
    await circle.scheduler.sleep(circle.dice.pick([0, 500, 3500]));
  }
}

/** The operator restores the newest backup, and so gives up the results since. */
async function rollGroupBack(server: SimServer, circle: Circle): Promise<boolean> {
  const { scheduler, report, results, address } = circle;
  if (!(await isCalm(circle))) return false;
  const since = scheduler.now;
  await scheduler.sleep(1.5 * backupEveryMs);
  const files = server.files.find(new RegExp(`^${address?.id}\\..*\\.flotilla$`));
  const backup = files.toSorted((a, b) => a.createdAt - b.createdAt).at(-1);
  if (backup === undefined) return false;
  await writeSome(circle);
  const result = await server.serving?.command(
    async (operations) => (await operations.restore({ path: backup.path })).report,
  );
  report.tell(`--restore: ${String(result)}`);
  if (typeof result !== 'string') report.fail('liveness', 'the operator cannot restore the group');
  await scheduler.sleep(tripMs);
  circle.hasNewStores = true;
  results.giveUp(since, 'rolled back');
  await settle(circle);
  return true;
}

/** The server restarts on an old copy of its volume, and recovers the group from the open tabs. */
async function rollVolumeBack(server: SimServer, circle: Circle): Promise<boolean> {
  if (!(await isCalm(circle))) return false;
  server.copyStore();
  await writeSome(circle);
  await crashServer(server, circle, () => {
    circle.report.tell("the server's volume is rolled back");
    server.storeCopy?.restore();
    circle.hasNewStores = true;
  });
  await settle(circle);
  return true;
}

/** Everybody else disappears, and the owner recovers the group. She may lack only the last results. */
async function recover(circle: Circle): Promise<boolean> {
  const { scheduler, server, sittings, users, results, report, plan } = circle;
  const [owner] = circle.sittingsOf(users[0]);
  if (owner === undefined || plan.server === 'backend' || !(await isCalm(circle))) return false;
  await writeSome(circle);
  for (const sitting of [...sittings]) if (sitting.user !== owner.user) await sitting.close('crashes');
  const force = async (): Promise<void> => {
    results.giveUp(scheduler.now - heldMs.server - tripMs, 'rolled back');
    await scheduler.sleep(6000);
    const outcome = await owner.call('recover', (group) => group.recover({ acceptDataLoss: true }));
    if (outcome === null) return;
    report.tell(`${owner.name} has recovered the group`);
    report.count('group recovered in a browser');
  };
  await (server?.whileDown(force) ?? force());
  for (const user of users) if (circle.sittingsOf(user).length === 0) circle.load(user);
  await settle(circle);
  return true;
}

export const circleSteps: readonly CircleStep[] = [
  { name: 'write a mark', weight: 8, take: inTab(writersOf, write) },
  { name: 'write and leave', weight: 4, take: afterWrite((author) => author.close('leaves')) },
  { name: 'write and crash', weight: 1.5, take: afterWrite((author) => author.close('crashes')) },
  { name: 'write and lose the network', weight: 1, take: afterWrite(goOffline) },
  {
    name: 'write, and the leader leaves',
    weight: 2,
    take: afterWrite((_, circle) => inTab(leaders, (leader) => leader.close('leaves'))(circle)),
  },
  { name: 'write after another author', weight: 4, take: answer },
  { name: 'write at the same time', weight: 2, take: race },
  { name: 'write a burst', weight: 1, take: inTab(writersOf, burst) },
  {
    name: 'schedule a command',
    weight: 2,
    take: inTab(writersOf, (sitting, { dice }) =>
      sitting.write([{ isSensitive: false, timerMs: dice.duration(100, 6000) }], 2000),
    ),
  },
  {
    name: 'write in the backend',
    weight: 4,
    async take(circle) {
      if (circle.plan.server !== 'backend') return false;
      await Promise.race([circle.writeInBackend(drawCommand(circle)), circle.scheduler.sleep(2000)]);
      return true;
    },
  },
  { name: 'return', weight: 8, take: visit },
  { name: 'invite a newcomer', weight: 2, take: invite },
  {
    name: 'open a second tab',
    weight: 3,
    take: inTab(anyTab, ({ user }, circle) => Promise.resolve(circle.load(user))),
  },
  { name: 'close a tab', weight: 3, take: inTab(anyTab, (sitting) => sitting.close('leaves')) },
  { name: 'crash a tab', weight: 1, take: inTab(anyTab, (sitting) => sitting.close('crashes')) },
  { name: 'lose the network', weight: 1, take: inTab(anyTab, goOffline) },
  { name: 'update a browser', weight: 1, take: updateBrowser },
  { name: 'deploy a migration', weight: 0.7, take: deploy },
  { name: 'crash the server', weight: 1, take: onServer(crashServer) },
  { name: 'restart the server', weight: 1, take: onServer(restartServer) },
  { name: 'restore a backup', weight: 0.6, take: onServer(rollGroupBack) },
  { name: 'restore an old volume', weight: 0.6, take: onServer(rollVolumeBack) },
  { name: 'force a recovery', weight: 0.6, take: recover },
];
