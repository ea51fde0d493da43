/** The tabs of a reader's browser. Other browsers disconnect a reader that proposes. */
import { expect, test } from 'vitest';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { TestBrowser } from '../../host/browser.ts';
import { hostId, list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

/** Has the name and version of `list`, but computes another state. */
const changed: typeof list = defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], command: string) => ({ state: [command, ...state], result: state.length + 1 }),
});

interface Scene {
  readonly tabs: Tabs;
  readonly browser: TestBrowser;
  readonly writer: List;
  readonly primary: List;
  readonly secondary: List;
}

type InviteName = 'invite' | 'readOnlyInvite';

/** Opens two tabs in a group whose state is x, y. The second syncs from the first before it reaches the writer. */
async function open(
  machine: typeof list,
  invite: InviteName,
  primaryInvite: InviteName = 'readOnlyInvite',
): Promise<Scene> {
  const tabs = new Tabs();
  const writer = await tabs.opened(tabs.open(5).create(list, signalingUrl));
  await tabs.outcome(writer.propose('x'));
  const browser = new TestBrowser(tabs, 0);
  const primary = await tabs.outcome(browser.open(0).join(machine, decodeInvite(writer[primaryInvite])));
  await tabs.until(() => primary.state.length === 1, 'the primary tab to catch up');
  await tabs.pass(1000);
  await tabs.outcome(writer.propose('y'));
  await tabs.until(() => primary.state.length === 2, 'the primary tab to follow');
  await tabs.pass(1000);
  const joining = browser.open(1).join(machine, decodeInvite(writer[invite]));
  let hasOpened = false;
  void joining.then(() => (hasOpened = true));
  await tabs.until(
    () => {
      tabs.network.disconnect(hostId(5), browser.linkId(1));
      return hasOpened;
    },
    'the secondary tab to open',
    1,
  );
  const secondary = await joining;
  await tabs.until(() => secondary.state.length === 2, 'the secondary tab to catch up');
  tabs.network.connect(hostId(5), browser.linkId(1));
  return { tabs, browser, writer, primary, secondary };
}

const isConnected = (group: List, to: List): boolean => group.status().link.connected.includes(to.memberId);
const problemOf = (group: List): string => group.status().member.halted?.message ?? '';

test('F4 a secondary tab with full access writes without going through its read-only primary tab', async () => {
  const { tabs, writer, primary, secondary } = await open(list, 'invite');
  await tabs.pass(1000);
  expect(await tabs.outcome(secondary.propose('z'))).toBe(3);
  expect(isConnected(primary, writer)).toBe(true);
  await tabs.until(() => primary.state.length === 3, 'the primary tab to follow');
});

test('F4 a secondary tab with full access returns to its read-only primary tab if it has no other link', async () => {
  const { tabs, browser, writer, secondary } = await open(list, 'invite');
  await tabs.pass(1000);
  tabs.network.disconnect(hostId(5), browser.linkId(1));
  await tabs.outcome(writer.propose('z'));
  await tabs.until(() => secondary.state.length === 3, 'the secondary tab to follow');
});

test.each<[InviteName, InviteName]>([
  ['readOnlyInvite', 'invite'],
  ['readOnlyInvite', 'readOnlyInvite'],
  ['invite', 'invite'],
])("C42 tabs that differ take the author's state and stay connected (%s, then %s)", async (first, second) => {
  const { tabs, writer, primary, secondary } = await open(changed, second, first);
  const isRepaired = (tab: List): boolean => tab.state.join() === 'x,y' && problemOf(tab) === '';
  await tabs.until(() => isRepaired(primary) && isRepaired(secondary), 'the repair');
  await tabs.pass(30_000);
  expect([isConnected(primary, writer), isConnected(secondary, writer)]).toEqual([true, true]);
});
