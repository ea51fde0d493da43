/**
 * When a kept change may leave the list: never as another user, never on the word of a stale state, and never without
 * a trace. `changed-user.long.test.ts` changes the user of a whole browser.
 */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import type { PersonId } from '../../src/ids.ts';
import type { KeptReview, KeptRow } from '../../src/storage/kept-table.ts';
import { CallWatch } from '../../src/sync/call-watch.ts';
import { ChangeSender } from '../../src/sync/change-sender.ts';
import type { SomeGroup, SyncContext } from '../../src/sync/context.ts';
import { createContext } from '../../src/sync/create-context.ts';
import { FailureReview } from '../../src/sync/failure-review.ts';
import { KeptList } from '../../src/sync/kept-list.ts';
import { payloadOf, waitingReview } from '../../src/sync/kept-rows.ts';
import { type TrackedTab, TrackedTabs } from './tracked-tabs.ts';

const ann = 'ann' as PersonId;
const bo = 'bo' as PersonId;

let world: TrackedTabs;
let tab: TrackedTab;
let context: SyncContext;
let options: SyncContext['options'];
let list: KeptList;
let sender: ChangeSender;
/** The user of the browser, as the sender sees it. */
let user: PersonId | undefined;

async function start(outbox: boolean): Promise<void> {
  world = await TrackedTabs.start();
  // The tab's own tracker must not learn of the rows, and work on them.
  world.pages.losesBroadcasts = true;
  tab = await world.open({ outbox });
  await world.untilSaved(tab);
  options = {};
  user = ann;
  context = createContext(tab.group as SomeGroup, () => options, tab.page, vi.fn());
  Object.defineProperties(context.users, { isActive: { value: true }, id: { get: () => user } });
  vi.spyOn(context.users, 'otherMakerOf').mockImplementation(() => (user === ann ? undefined : 'Ann'));
  list = new KeptList(context);
  sender = new ChangeSender(context, list, new CallWatch(context, new FailureReview(context, list)), vi.fn());
}

/** Lists a change of Ann, whose id is its command. */
async function keep(name: string, review: KeptReview = { fate: 'failed', text: name }): Promise<void> {
  const madeBy = { id: ann, name: 'Ann' } as NonNullable<KeptRow['madeBy']>;
  await world.time.outcome(list.put([{ id: name, time: 0, payload: payloadOf(context, name), madeBy, review }]));
}

/** Returns whether a call has thrown, what the group has applied, and what the disk still lists. */
async function after(call: Promise<unknown>) {
  const hasThrown = await world.time.outcome(call.then(() => false).catch(() => true));
  await world.time.pass(500);
  const kept = (await world.storedRows()).map(({ review }) => review?.text);
  return { hasThrown, sent: world.organizer.state.names, kept };
}

function halt(): void {
  const { driver, applier } = tab.group.control.replica().member.components;
  driver.react(() => applier.halt(new RaftError('UPGRADE_REQUIRED', 'newer rules')));
}

describe('with an outbox', () => {
  beforeEach(() => start(true));

  test.each([
    { current: bo, adopter: undefined, isSent: false },
    { current: bo, adopter: 'cy' as PersonId, isSent: false },
    { current: undefined, adopter: undefined, isSent: false },
    { current: bo, adopter: bo, isSent: true },
  ])("P54 another user's change is retried only for the user who has agreed: %o", async (given) => {
    await keep('Guest');
    user = given.current;
    const [sent, kept] = given.isSent ? [['Guest'], []] : [[], ['Guest']];
    expect(await after(sender.retry('Guest', given.adopter))).toEqual({ hasThrown: !given.isSent, sent, kept });
  });

  test("P54 neither a retry of all nor an upgrade sends or drops another user's change", async () => {
    await keep('Failed');
    await keep('Waiting', waitingReview(context, 'Waiting'));
    user = bo;
    options = { onError: () => false };
    const both = sender.retryAll(['Failed']).then(() => sender.sendDue());
    expect(await after(both)).toEqual({ hasThrown: false, sent: [], kept: ['Failed', 'Waiting'] });
  });

  test('a retry deletes a change that the state already has, and does not send it', async () => {
    await keep('Guest');
    options = { retry: () => null };
    expect(await after(sender.retry('Guest'))).toEqual({ hasThrown: false, sent: [], kept: [] });
  });

  test('a retry of all leaves a change for which `retry` has no command, and sends the others', async () => {
    for (const name of ['Unknown', 'Guest']) await keep(name);
    options = { retry: ({ text }) => (text === 'Guest' ? text : undefined) };
    const result = await after(sender.retryAll(['Gone', 'Unknown', 'Guest']));
    expect(result).toEqual({ hasThrown: false, sent: ['Guest'], kept: ['Unknown'] });
  });

  test('the stale state of a halted page deletes no change in a retry of all', async () => {
    await keep('Guest');
    options = { retry: () => null };
    halt();
    expect(await after(sender.retryAll(['Guest']))).toEqual({ hasThrown: true, sent: [], kept: ['Guest'] });
  });

  test.each([false, true])(
    '`sendOnce` believes that the state has a refused change, unless halted: %s',
    async (halts) => {
      options = { retry: () => null };
      if (halts) halt();
      expect(await after(sender.sendOnce('lost', 'dog', 'dog'))).toEqual({ hasThrown: halts, sent: [], kept: [] });
      expect(list.isTaken('lost')).toBe(!halts);
    },
  );

  test('`sendOnce` does not let `retry` drop a change that the group accepts', async () => {
    options = { retry: () => null };
    expect(await after(sender.sendOnce('lost', 'Guest', 'Guest'))).toMatchObject({ sent: ['Guest'] });
  });
});

describe('without an outbox, a retry whose row has been taken', () => {
  beforeEach(() => start(false));

  test('is sent if the user stays', async () => {
    await keep('Guest');
    expect(await after(sender.retry('Guest'))).toEqual({ hasThrown: false, sent: ['Guest'], kept: [] });
  });

  test.each(['the user changes', 'the group closes'])('is listed again if %s during that write', async (event) => {
    await keep('Guest');
    world.database.afterCommit = () => {
      world.database.afterCommit = null;
      if (event === 'the user changes') user = bo;
      else tab.group.close();
    };
    expect(await after(sender.retry('Guest'))).toMatchObject({ sent: [], kept: ['Guest'] });
    expect(await world.storedRows()).toMatchObject([{ madeBy: { id: ann } }]);
  });
});
