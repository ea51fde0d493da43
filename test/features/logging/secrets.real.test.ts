/** Plants a marker in every secret and in all application data, and searches everything that pino has written. */
import { pino } from 'pino';
import { expect, onTestFinished, test } from 'vitest';
import { createSignalingServer } from '../../../signaling-server/index.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { defineMachine, type LogFields } from '../../../src/index.ts';
import { createGroup, joinGroup, openNodeHost, openRoom } from '../../../src/node/index.ts';
import { freshDirectory, ServerProcess } from '../../cli/server-process.ts';
import { mount, polling } from '../../server/mounted.ts';

const machine = defineMachine({
  name: 'notes',
  initial: 'MARKER-state',
  apply(state: string, command: string) {
    if (command.includes('bad')) throw new Error(`cannot apply ${command} to ${state}`);
    return { state: state + command, result: 'MARKER-result' };
  },
  may: () => true,
});

function capture() {
  const lines: string[] = [];
  const logger = pino({ level: 'debug' }, { write: (line) => void lines.push(line) });
  const events = (): LogFields[] => lines.map((line) => JSON.parse(line) as LogFields);
  const logged = (fields: object): Promise<void> =>
    expect.poll(events, polling).toContainEqual(expect.objectContaining(fields));
  const expectNone = (...secrets: readonly string[]): void => {
    expect(lines.filter((line) => ['MARKER', ...secrets].some((secret) => line.includes(secret)))).toEqual([]);
  };
  return { logger, logged, expectNone };
}

const secretsOf = (invite: string): string[] =>
  invite
    .split('.')
    .slice(2)
    .filter((part) => part.length > 20);

test('a server and its members log no token, invite, command, presence or thrown message', async () => {
  const { logger, logged, expectNone } = capture();
  const { flotilla, log } = await mount({
    logger,
    authorize(request) {
      if (request.headers.get('authorization')?.includes('wrong') === true) throw new Error('MARKER-thrown');
      return true;
    },
    onOpen() {
      throw new Error('MARKER-onOpen');
    },
  });
  const common = { machine, logger, storage: 'memory', server: flotilla.address('board') } as const;
  const owner = await createGroup({ ...common, token: () => 'MARKER-token' });
  onTestFinished(() => owner.close());
  const { invite } = owner;
  const guest = await joinGroup({ ...common, invite, token: () => 'MARKER-token' });
  onTestFinished(() => guest.close());
  guest.presence.set({ name: 'MARKER-presence' });
  await guest.propose('MARKER-command');
  await expect(guest.propose('MARKER-bad')).rejects.toThrow('MARKER-bad');
  await logged({ event: 'election.won', serverName: 'board', group: owner.id });
  await logged({ event: 'link.opened', member: guest.memberId, via: 'server' });

  const failingToken = (): never => {
    throw new Error('MARKER-no-token');
  };
  for (const token of [() => 'MARKER-wrong', failingToken]) {
    const refused = await joinGroup({ ...common, invite, token, immediate: true });
    onTestFinished(() => refused.close());
    await logged({ event: 'signaling.failed', member: refused.memberId, cause: 'server-refused' });
  }
  await logged({ event: 'server.problem', subject: 'authorize', level: 40 });
  await logged({ event: 'server.problem', subject: 'onOpen', serverName: 'board' });
  expect(JSON.stringify(log)).toContain('MARKER-onOpen');

  await owner.users.remove(guest.me?.id ?? '');
  await logged({ event: 'group.stopped', member: guest.memberId });
  await flotilla.close();
  await logged({ event: 'signaling.disconnected', member: owner.memberId });
  expectNone(decodeInvite(invite).access, ...secretsOf(invite), ...secretsOf(owner.invite));
});

test('`flotilla serve --log-level` prints the events of its groups from that level up', async () => {
  const server = await ServerProcess.start(freshDirectory(), '--log-level', 'info');
  const group = await createGroup({ machine, storage: 'memory', server: server.address });
  onTestFinished(() => group.close());
  expect(await server.until(({ event }) => event === 'election.won')).toMatchObject({ level: 'info', group: group.id });
  expect(server.log.map(({ event }) => event)).not.toContain('signaling.connecting');
});

test('a room logs no name, password, TURN credential or secret part of its address', async () => {
  const { logger, logged, expectNone } = capture();
  const server = await createSignalingServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  const { origin } = new URL(server.url);
  const signaling = `${origin}/MARKER-path?access_token=MARKER-token`;
  const iceServers = [{ urls: 'turn:127.0.0.1:9', username: 'MARKER-user', credential: 'MARKER-credential' }];
  const room = { machine, logger, signaling, iceServers, name: 'MARKER-room', password: 'MARKER-password' };
  const group = await openRoom({ ...room, storage: 'memory', create: true });
  onTestFinished(() => group.close());
  await logged({ event: 'signaling.connected', origin });
  await server.close();
  await logged({ event: 'signaling.failed', cause: 'server-unreachable' });

  const giveUp = new AbortController();
  const waiting = openRoom({ ...room, storage: 'memory', signal: giveUp.signal });
  await logged({ event: 'room.waiting', cause: 'server-unreachable', origin });
  giveUp.abort(new Error('MARKER-abort'));
  await expect(waiting).rejects.toMatchObject({ code: 'ABORTED' });

  const host = await openNodeHost({ storage: 'memory', logger, iceServers });
  onTestFinished(() => host.close());
  const { id } = await host.create(machine, signaling);
  await logged({ event: 'signaling.failed', group: id, origin });
  expectNone(decodeInvite(group.invite).access, ...secretsOf(group.invite));
});
