/** Ends all faults, lets everybody open the group, and compares its one state with what the authors were shown. */
import type { Circle } from './circle.ts';
import type { Loss } from './results.ts';
import { type Marks, startsWith } from './rules.ts';
import type { Sitting, User } from './sitting.ts';

/** Exceeds the time after which a member stands in for an author. */
const calmMs = 6000;
const patienceMs = 50_000;

const marksOf = ({ group }: Sitting): string | undefined => group?.state.marks.join(' ');

async function reloadEndedTabs(circle: Circle): Promise<void> {
  for (const sitting of [...circle.sittings].filter(({ hasEnded }) => hasEnded)) {
    await sitting.close('leaves');
    circle.load(sitting.user);
  }
}

/** Runs `--recover` if the server's log asks for it. */
export async function recoverIfAdvised(circle: Circle): Promise<void> {
  const { server, address, report } = circle;
  if (address === null || ![...(server?.advice.values() ?? [])].some((line) => line.includes('--recover'))) return;
  const result = await server?.serving?.command((operations) => operations.recover({ id: address.id }));
  report.tell(`--recover: ${String(result)}`);
  await circle.scheduler.sleep(1000);
}

/** Returns whether all tabs come to run with one state, and keep it. */
export async function settle(circle: Circle): Promise<boolean> {
  const { scheduler, sittings } = circle;
  const isIdle = ({ isRunning, group }: Sitting): boolean =>
    isRunning && group?.status().cause === undefined && group?.pending.length === 0 && group.state.timer === null;
  const start = scheduler.now;
  let calm = { since: start, marks: '' };
  while (scheduler.now - calm.since < calmMs) {
    await reloadEndedTabs(circle);
    await recoverIfAdvised(circle);
    await scheduler.sleep(500);
    const [marks = '', ...others] = new Set([...sittings].map(marksOf));
    if (marks === calm.marks && others.length === 0 && [...sittings].every(isIdle)) continue;
    if (scheduler.now - start > patienceMs) return false;
    calm = { since: scheduler.now, marks };
  }
  return true;
}

/** The way out if no writer can compute the group's state any more. */
async function accept(circle: Circle): Promise<void> {
  const { report, results, sittings, users, plan } = circle;
  const [owner] = circle.sittingsOf(users[0]);
  const isSupplied = [...sittings].some(
    ({ isRunning, user, group }) => isRunning && user.role !== 'reader' && group?.status().cause?.kind !== 'stale-data',
  );
  if (
    owner?.isStopped !== true ||
    isSupplied ||
    !(circle.hasUpdate || circle.hasNewStores) ||
    plan.server === 'backend'
  )
    return;
  report.tell(`nobody has the state, so ${owner.name} accepts her own\n${circle.describe()}`);
  report.count('state accepted');
  if (owner.group?.status().member.replayDifference?.isRefused !== true)
    report.fail('no-silent-failure', `the status of ${owner.name} does not offer to accept her state`);
  results.giveUp(-Infinity, 'accepted');
  await owner.call('accept', (group) => group.acceptReplay());
}

/** Returns whether a copy in the user's browser opens with the state that she was shown. */
async function hasCopy(circle: Circle, { tab, group }: Sitting, loss: Loss): Promise<boolean> {
  const machine = circle.rules.machine(loss.engine, circle.version);
  const found = await tab.run(async () => {
    for (const { id } of (await group?.listCopies()) ?? []) {
      const record = (await tab.host?.groups())?.find((stored) => stored.group === id);
      const copy = record && (await tab.host?.open(machine, record));
      const isHeld = copy !== undefined && startsWith(copy.state.marks, loss.shown);
      copy?.close();
      if (isHeld) return true;
    }
    return false;
  });
  await circle.scheduler.sleep(0);
  return found;
}

export const isTold = ({ address }: Circle, { browser }: User): boolean =>
  address !== null && browser.stores.groups.get(address.id)?.lastDivergence !== undefined;

async function checkLosers(circle: Circle, losses: readonly Loss[]): Promise<void> {
  const { report, users, plan } = circle;
  for (const user of users) {
    // Other plans check the copies of a rollback. An updated browser cannot compute what it has lost.
    const loss = losses.findLast(
      ({ author, engine, excuse }) => author === user && engine === user.engine && excuse !== 'rolled back',
    );
    const [sitting] = circle.sittingsOf(user);
    const isOverruled = plan.server === 'backend' || 'state accepted' in report.counts;
    const mayBeTold = plan.difference !== 'none' && (user.hasWritten || isOverruled);
    if (isTold(circle, user) && !mayBeTold) report.fail('no-silent-failure', `${user.name} has a needless notice`);
    if (loss === undefined || sitting === undefined) continue;
    if (await hasCopy(circle, sitting, loss)) report.count('copy of a lost result');
    else report.fail('no-silent-failure', `${user.name} has no copy with ${loss.id}`);
    // After a compaction or a server's recovery, a snapshot may replace the entries that would have shown the loss.
    const canKnow = plan.snapshotEntries === null && (loss.excuse === 'accepted' || !circle.hasNewStores);
    if (isTold(circle, user)) report.count('notice of a lost result');
    else if (canKnow) report.fail('no-silent-failure', `${user.name} is not told that she has lost ${loss.id}`);
  }
}

/** Resolves with the group's marks. */
export async function reunite(circle: Circle): Promise<Marks> {
  const { report, scheduler, server, sittings, users, results, plan } = circle;
  report.tell('everybody opens the group');
  await server?.heal(false);
  for (const sitting of [...sittings]) if (sitting.version < circle.version) await sitting.close('leaves');
  for (const user of users) {
    if (circle.sittingsOf(user).length === 0) circle.load(user);
    await scheduler.sleep(circle.dice.duration(1, 1000));
  }
  let isSettled = await settle(circle);
  if (!isSettled) {
    await accept(circle);
    isSettled = await settle(circle);
  }
  if (!isSettled) report.fail('liveness', `the members do not come to run with one state\n${circle.describe()}`);
  const [first] = sittings;
  const marks = (await first?.call('read', (group) => group.read()))?.value.marks;
  if (marks === undefined) throw new Error(`no member can read\n${circle.describe()}`);
  report.count('read');
  if (plan.server === 'backend') {
    const own = (await circle.inBackend((group) => group.read()))?.value.marks;
    if (own?.join() !== marks.join())
      report.fail('one-outcome', `the backend has ${String(own)}\n${circle.describe()}`);
  }
  await checkLosers(circle, results.check(marks));
  report.count('reunion');
  return marks;
}
