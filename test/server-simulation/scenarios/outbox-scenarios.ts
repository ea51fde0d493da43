/** Scripted runs in which an outbox delivers a role change late. They need one group with access control and outbox. */
import { checkpoint } from '../checkpoint.ts';
import type { ModelRole } from '../model/rights.ts';
import type { Scenario } from './scenarios.ts';
import { changeRole, invite } from '../steps/access-steps.ts';

/** An offline owner restricts an editor and closes the tab. The owner is the last to reconnect. */
function restrictLate(role: ModelRole): Scenario {
  return async (stage, site) => {
    const { scheduler } = stage;
    const [founder] = stage.pagesOf(site);
    const made = founder && (await invite(founder, stage, { role: 'owner', isSingleUse: true, until: Infinity }));
    if (!made) throw new Error('the founder cannot create an invite');
    const editor = stage.open(site, await stage.newBrowser(), site.entrance?.link ?? null);
    const owner = stage.open(site, await stage.newBrowser(), made.link);
    if (!(await scheduler.until(() => editor.isHosted && owner.isHosted, 30_000)))
      throw new Error('a page cannot join');
    await scheduler.sleep(2000);

    owner.browser.computer.offlineUntil = scheduler.now + 10_000;
    await scheduler.sleep(8000);
    if (!changeRole(owner, stage, role, editor.browser)) throw new Error('the owner does not list the editor');
    await scheduler.sleep(500);
    for (const page of stage.pagesOf(site)) stage.close(page, 'leaves');
    await scheduler.sleep(10_000);
    // At this latency, a checkpoint that does not wait creates its invite just before the change arrives.
    owner.browser.computer.latencyMs = 50;
    await checkpoint(stage, true);
  };
}

/** By name. */
export const outboxScenarios: Readonly<Record<string, Scenario>> = {
  'a newcomer is admitted after an outbox has delivered a removal late': restrictLate('none'),
  'a newcomer is admitted after an outbox has delivered a demotion late': restrictLate('reader'),
};
