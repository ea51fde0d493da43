/** Always-on members: the class in virtual time, and the command `flotilla member` as a process. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { afterAll, describe, expect, test } from 'vitest';
import { AlwaysOn, type AlwaysOnEvent } from '../../src/cli/always-on.ts';
import { watchedServers } from '../../src/cli/member-command.ts';
import { compileCommand } from '../compiled-command.ts';
import { hostId, type List, list, listCalled, signalingUrl, Tabs } from '../host/tabs.ts';

describe('an always-on member', () => {
  const events: AlwaysOnEvent[] = [];
  const start = (tabs: Tabs, invites: readonly string[], keepsVote?: boolean): Promise<AlwaysOn> => {
    events.length = 0;
    return tabs.opened(AlwaysOn.start(tabs.open(9), invites, (event) => events.push(event), undefined, keepsVote));
  };
  const leads = (voters: number) => (): boolean => {
    const last = events.at(-1);
    return last?.event === 'status' && last.role === 'leader' && last.voters === voters && last.problem === null;
  };

  test('retains a group after all visitors leave and across a restart, and admits the next visitor', async () => {
    const tabs = new Tabs();
    const first = tabs.open(0);
    const created = await tabs.opened(first.create(list, signalingUrl));
    const { invite } = created;
    expect(await tabs.outcome(created.propose('monday'))).toBe(1);
    let member = await start(tabs, [invite]);
    await tabs.until(leads(2), 'the member to lead two');
    expect(await tabs.outcome(created.propose('still monday'))).toBe(2);
    // The member takes its voter policy from the page's first report.
    await tabs.pass(1000);
    first.close();
    await tabs.until(leads(1), 'the member to be alone');
    await tabs.outcome(member.close());

    member = await start(tabs, [], false);
    const visitor = tabs.open(1);
    const joined = await tabs.opened(visitor.join(list, invite));
    await tabs.until(() => joined.state.length === 2, 'the state');
    expect(joined.state).toEqual(['monday', 'still monday']);
    expect(await tabs.outcome(joined.propose('tuesday'))).toBe(3);
    // The member has learned the machine name, and refuses a host with another machine.
    const stranger = await tabs.opened(tabs.open(2).join(listCalled('other'), invite));
    await tabs.until(() => stranger.status().stopped !== null, 'a refusal');
    expect(stranger.status().stopped).toMatchObject({ code: 'WRONG_MACHINE' });

    await tabs.until(leads(2), 'the member to lead two again');
    await tabs.outcome(member.close());
    expect(await tabs.outcome(joined.propose('alone'))).toBe(4);
    visitor.close();
  });

  test('restarts without waiting for the browser that was open at shutdown', async () => {
    const tabs = new Tabs();
    const first = tabs.open(0);
    const created = await tabs.opened(first.create(list, signalingUrl));
    const before = await start(tabs, [created.invite]);
    await tabs.until(leads(2), 'the member to lead two voters');
    expect(await tabs.outcome(created.propose('x'))).toBe(1);
    await tabs.outcome(before.close());
    first.close();
    const member = await start(tabs, []);
    const joined = await tabs.opened(tabs.open(1).join(list, created.invite));
    expect(await tabs.outcome(joined.propose('y'))).toBe(2);
    await tabs.outcome(member.close());
  });

  test('keeps the group available when the browser that created it becomes unreachable', async () => {
    const tabs = new Tabs();
    const first = tabs.open(0);
    const created = await tabs.opened(first.create(list, signalingUrl));
    const member = await start(tabs, [created.invite]);
    await tabs.until(leads(2), 'the member to lead two');
    expect(await tabs.outcome(created.propose('x'))).toBe(1);
    // The link breaks without a graceful shutdown.
    tabs.network.disconnect(hostId(0), hostId(9));
    first.close();
    const joined = await tabs.opened(tabs.open(1).join(list, created.invite));
    expect(await tabs.outcome(joined.propose('y'))).toBe(2);
    await tabs.outcome(member.close());
  });

  test('keeps the group available when the browser leaves at any point during the leadership transfer', async () => {
    const stuck: number[] = [];
    for (let leavesAfter = 0; leavesAfter <= 240; leavesAfter += 30) {
      const tabs = new Tabs();
      tabs.delayMs = 25;
      const first = tabs.open(0);
      const created = await tabs.opened(first.create(list, signalingUrl));
      const member = await start(tabs, [created.invite]);
      await tabs.until(() => created.members.list.filter(({ kind }) => kind === 'voter').length === 2, 'two to vote');
      const end = tabs.clock.now() + leavesAfter;
      await tabs.until(() => tabs.clock.now() >= end, 'the moment');
      first.close();
      const joined = await tabs.opened(tabs.open(1).join(list, created.invite));
      await tabs.outcome(joined.propose('x', { timeoutMs: 3000 }), 20).catch(() => stuck.push(leavesAfter));
      await tabs.outcome(member.close());
    }
    expect(stuck).toEqual([]);
  });

  test('M22 rejoins a group that was force-recovered while it was offline, and keeps its other groups open', async () => {
    const tabs = new Tabs();
    const left = tabs.open(0);
    const lost = tabs.open(1);
    const created = await tabs.opened(left.create(list, signalingUrl, { autopilot: false }));
    const other = await tabs.opened(left.create(list, signalingUrl));
    const gone = await tabs.opened(lost.join(list, created.invite, { autopilot: false }));
    let member = await start(tabs, [created.invite, other.invite]);
    await tabs.until(() => created.members.list.length === 3, 'all to be in');
    for (const { id } of created.members.list.filter(({ kind }) => kind !== 'voter')) {
      await tabs.outcome(created.members.promote(id));
    }
    await tabs.outcome(created.propose('old'));
    await tabs.until(() => gone.state.length === 1, 'the command');
    await tabs.outcome(member.close());
    lost.close();
    await tabs.until(() => !created.status().quorum.reached, 'the loss of the majority');
    await tabs.outcome(created.recover({ acceptDataLoss: true }));
    const restarted = await tabs.opened(left.join(list, created.invite, { autopilot: false }));
    member = await start(tabs, []);
    await tabs.until(() => events.some(({ event }) => event === 'recovered'), 'the member to hear of it');
    await tabs.until(() => restarted.members.list.length === 2, 'the member to follow');
    expect(events.filter(({ event }) => event === 'stopped')).toEqual([]);
    expect(member.groups.map(({ id }) => id).sort()).toEqual([created.id, other.id].sort());
    await tabs.outcome(member.close());
  });

  test('stops opening groups when aborted during startup, and hands all groups over if it is retired', async () => {
    const tabs = new Tabs();
    const first = tabs.open(0);
    const groups: List[] = [];
    for (let i = 0; i < 3; i++) groups.push(await tabs.opened(first.create(list, signalingUrl)));
    const member = await start(
      tabs,
      groups.map(({ invite }) => invite),
      false,
    );
    await tabs.until(() => groups.every((group) => group.status().member.role !== 'leader'), 'the member to lead all');
    await tabs.outcome(member.close());
    for (const group of groups) expect(await tabs.outcome(group.propose('a'))).toBe(1);

    const ending = new AbortController();
    const host = tabs.open(9);
    const open = host.open.bind(host);
    let opened = 0;
    host.open = ((...given: Parameters<typeof open>) => {
      if (++opened === 2) ending.abort();
      return open(...given);
    }) as typeof host.open;
    const again = await tabs.opened(AlwaysOn.start(host, [], (event) => events.push(event), ending.signal, false));
    await tabs.outcome(again.ended);
    expect(opened).toBe(2);
    for (const group of groups) expect(await tabs.outcome(group.propose('b'))).toBe(2);
    first.close();
  });

  test('as leader assigns runInOneTab jobs to one browser, and reassigns them when that browser closes', async () => {
    const tabs = new Tabs();
    const hosts = [0, 1, 2].map((number) => tabs.open(number));
    const [first] = hosts;
    const created = await tabs.opened(first?.create(list, signalingUrl) ?? expect.fail());
    const others = hosts.slice(1).map((host) => tabs.opened(host.join(list, created.invite)));
    const groups = [created, ...(await Promise.all(others))];
    const running = new Set<number>();
    const fences: number[] = [];
    for (const [i, group] of groups.entries()) {
      group.runInOneTab(({ signal, fence }) => {
        running.add(i);
        fences.push(fence);
        signal.addEventListener('abort', () => running.delete(i));
      });
    }
    await tabs.until(() => running.size === 1, 'a browser that leads to run the job');
    const member = await start(tabs, [created.invite]);
    const leads = () => member.groups[0]?.status().member.role === 'leader';
    await tabs.until(leads, 'the member to lead');
    for (let here = 3; here > 1; here--) {
      await tabs.until(() => leads() && running.size === 1, 'one browser to run the job');
      const [runner = 0] = running;
      const before = fences.length;
      hosts[runner]?.close();
      await tabs.until(() => fences.length > before && running.size === 1 && !running.has(runner), 'the job to move');
    }
    expect(fences).toEqual([...new Set(fences)].sort((a, b) => a - b));
    expect(Math.floor(fences.at(-1) ?? 0)).toBe(member.groups[0]?.status().member.term);
    await tabs.outcome(member.close());
    await tabs.until(() => running.size === 1, 'the last browser to lead, and to run the job');
    for (const host of hosts) host.close();
  });

  test('joins over a link so slow that it sends two join requests before it learns the machine name', async () => {
    const tabs = new Tabs();
    const created = await tabs.opened(tabs.open(0).create(list, signalingUrl));
    tabs.delayMs = 700;
    const member = await start(tabs, [created.invite]);
    await tabs.until(() => created.members.list.length === 2, 'the member to be let in');
    // The second refusal comes after the first.
    const asked = tabs.clock.now();
    await tabs.until(() => tabs.clock.now() - asked > 3000, 'all answers');
    expect(events.filter(({ event }) => event === 'stopped')).toEqual([]);
    await tabs.outcome(member.close());
  });

  test('refuses to start without a group, or with an invalid or read-only invite', async () => {
    const tabs = new Tabs();
    const created = await tabs.opened(tabs.open(0).create(list, signalingUrl));
    await expect(start(tabs, [])).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    await expect(start(tabs, ['no invite'])).rejects.toMatchObject({ code: 'INVALID_INVITE' });
    await expect(start(tabs, [created.readOnlyInvite])).rejects.toMatchObject({ code: 'INVALID_INVITE' });
  });
});

interface Line {
  readonly event: string;
  readonly port?: number;
}

const cli = await compileCommand('toolkit/bin/cli.ts');

describe('flotilla member', () => {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-member-'));
  afterAll(() => {
    rmSync(root, { recursive: true });
  });
  const run = (env: Readonly<Record<string, string>>, ...args: readonly string[]) =>
    spawn(process.execPath, [cli, 'member', '--data', join(root, 'data'), ...args], {
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });

  test('logs events, serves metrics, needs the invite only on first start, and exits with 0 on SIGTERM', async () => {
    const tabs = new Tabs();
    const { id, invite } = await tabs.opened(tabs.open(0).create(list, 'ws://127.0.0.1:9'));
    for (const env of [{ FLOTILLA_INVITES: invite }, {}]) {
      const member = run(env, '--json', '--metrics-port', '0');
      const exit = once(member, 'exit');
      const lines = createInterface(member.stdout);
      const seen: Line[] = [];
      for await (const line of lines) {
        const event = JSON.parse(line) as Line;
        seen.push(event);
        if (event.event === 'metrics') {
          const metrics = await fetch(`http://127.0.0.1:${String(event.port)}/metrics`);
          expect(await metrics.text()).toContain(`flotilla_term{group="${id}"`);
          if (seen.length < 3) {
            const second = run({});
            expect(await text(second.stderr)).toMatch(/in use|another process/);
            expect(second.exitCode ?? (await once(second, 'exit'))[0]).toBe(2);
          }
          member.kill('SIGTERM');
        }
      }
      expect(seen[0]).toMatchObject({ event: 'status', group: id, role: 'joining' });
      expect(await exit).toEqual([0, null]);
    }
  }, 90_000);

  test('shuts down cleanly despite repeated signals and a closed stdout', async () => {
    const tabs = new Tabs();
    const groups = [await tabs.opened(tabs.open(0).create(list, 'ws://127.0.0.1:9'))];
    groups.push(await tabs.opened(tabs.open(1).create(list, 'ws://127.0.0.1:9')));
    // Invites may also be separated by commas.
    const invites = groups.map(({ invite }) => invite).join(',');
    const member = run({ FLOTILLA_INVITES: invites }, '--data', join(root, 'signals'), '--json');
    const exit = once(member, 'exit');
    const seen = new Set<string>();
    for await (const line of createInterface(member.stdout)) {
      seen.add((JSON.parse(line) as { readonly group: string }).group);
      if (seen.size === 2) break;
    }
    member.stdout.destroy();
    for (const signal of ['SIGTERM', 'SIGTERM', 'SIGINT'] as const) member.kill(signal);
    expect(await exit).toEqual([0, null]);
    expect([...seen].sort()).toEqual(groups.map(({ id }) => id).sort());
  }, 60_000);

  test('shuts down when SIGTERM goes to the parent shell that npx started', async () => {
    const tabs = new Tabs();
    const { invite } = await tabs.opened(tabs.open(0).create(list, 'ws://127.0.0.1:9'));
    const command = [process.execPath, cli, 'member', '--json', '--data', join(root, 'npx'), invite];
    const shell = spawn('sh', ['-c', '"$@"; true', 'sh', ...command], {
      env: { ...process.env, npm_command: 'exec' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const events: string[] = [];
    // The output ends when the member exits.
    for await (const line of createInterface(shell.stdout)) {
      events.push((JSON.parse(line) as Line).event);
      if (events.length === 1) shell.kill('SIGTERM');
    }
    expect(events).toContain('closing');
  }, 60_000);

  test('rereads the --ice-servers file on each use, and falls back to the last valid content', () => {
    const file = join(root, 'renewed.json');
    const write = (text: string) => writeFileSync(file, text);
    const told: string[] = [];
    write('[{"urls":"stun:one"}]');
    const servers = watchedServers(file, (_, text) => told.push(text));
    write('[{"urls":"stun:two"}]');
    expect(servers()).toEqual([{ urls: 'stun:two' }]);
    write('[{"urls":');
    for (let i = 0; i < 3; i++) expect(servers()).toEqual([{ urls: 'stun:two' }]);
    expect(told).toEqual([expect.stringContaining('keeping the previous ICE servers')]);
    write('[]');
    expect(servers()).toEqual([]);
  });

  test.each([
    ['a number for a credential', '[{"urls":"turn:t","username":"u","credential":1}]', 'must be strings'],
    ['TURN over TCP alone', '[{"urls":"turn:t?transport=tcp","username":"u","credential":"c"}]', 'over UDP only'],
    ['slashes', '[{"urls":"stun://t"}]', 'stun:HOST:PORT'],
    ['no list', '{"urls":"stun:t"}', 'must be a list'],
    ['half a file', '[{"urls":', 'JSON'],
  ])('refuses %s in the file of --ice-servers', async (_, content, reason) => {
    const file = join(root, 'servers.json');
    writeFileSync(file, content);
    const member = run({}, '--ice-servers', file, '--data', join(root, 'none'));
    const exit = once(member, 'exit');
    expect(await text(member.stderr)).toContain(reason);
    expect(await exit).toEqual([2, null]);
  });
});
