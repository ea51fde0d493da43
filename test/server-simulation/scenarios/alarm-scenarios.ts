/**
 * Scripted runs in which the work of `onOpen` stalls in a namespace with an alarm. They need a feed and hibernation.
 */
import { RaftError } from '../../../src/errors.ts';
import { type Scenario, waitFor } from './scenarios.ts';
import type { OnOpen } from '../server-process.ts';
import { SimAlarm } from '../sim-alarm.ts';

const minuteMs = 60_000;

/** @param faulty replaces `onOpen` until the application is repaired */
const stallWith =
  (faulty: OnOpen): Scenario =>
  async (stage, site) => {
    const { server, scheduler, report } = stage;
    const { table, plan } = site;
    const [page] = stage.pagesOf(site);
    if (page === undefined || table === null) throw new Error('the group has no page or no feed');
    await waitFor(stage, 'the server leads', () => page.isHosted);
    await page.write();
    await waitFor(stage, 'the feed runs', () => table.cursor !== null);

    const alarm = new SimAlarm(plan.serverName);
    const isClosed = (): boolean => server.serving?.namespaces?.find(plan.serverName) === null;
    const restart = async (): Promise<void> => {
      await waitFor(stage, 'the name closes', isClosed);
      await scheduler.sleep(1000);
      server.trouble(0);
      await server.whileDown(() => Promise.resolve());
    };
    const healthy = server.onOpen;
    let onOpen: OnOpen | undefined = faulty;
    server.onOpen = (api, name, signal) => (name === plan.serverName ? onOpen : healthy)?.(api, name, signal);
    server.alarm = alarm;
    await restart();
    await waitFor(stage, 'the page reconnects', () => !isClosed());
    const write = await page.write();
    if (write === null || write instanceof RaftError) throw new Error('the page cannot write');
    await waitFor(stage, 'the name hibernates', () => page.group?.status().server?.isHibernating === true);
    for (const each of [...stage.pages]) stage.close(each, 'leaves');
    await scheduler.sleep(5 * minuteMs);
    await restart();

    let openMs = 0;
    const stopCounting = scheduler.director.every(1000, () => (openMs += isClosed() ? 0 : 1000));
    await scheduler.sleep(15 * minuteMs);
    stopCounting();
    if (openMs > 5 * minuteMs) report.fail('liveness', `stalled work keeps the name open for ${openMs} ms`);

    onOpen = healthy;
    if (!(await scheduler.until(() => table.rows.includes(write.id), 30 * minuteMs))) {
      report.fail('liveness', 'the alarm does not resume the feed');
    }
    await waitFor(stage, 'the alarm is deleted', () => isClosed() && alarm.dueAt === null);
  };

/** By name. */
export const alarmScenarios: Readonly<Record<string, Scenario>> = {
  '`onOpen` keeps throwing': stallWith(() => Promise.reject(new Error('the database is down'))),
  '`onOpen` does not read its feed': stallWith(() => undefined),
};
