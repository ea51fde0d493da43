/** Tests real groups in Node over custom transports, without a signaling server. */
import { createGroup } from 'flotilla/node';
import { expect, test } from 'vitest';
import { list } from '../../host/tabs.ts';
import { Bus, connect, create, join, linkKinds, newTransport, until } from './wires.ts';

test('three members on a chain of MessagePorts are all linked, through the one in the middle', async () => {
  const left = newTransport();
  const middle = newTransport();
  const right = newTransport();
  connect(left, middle);
  connect(middle, right);
  const first = await create(left);
  const groups = [first, await join(right, first), await join(middle, first)];
  for (const [i, group] of groups.entries()) expect(await group.propose(`from ${i}`)).toBe(i + 1);
  await until(() => groups.every((group) => group.state.length === 3 && group.status().link.connected.length === 2));
  expect(await linkKinds(first)).toEqual(['custom', 'custom']);
  expect(left.status()).toEqual({ channels: 1, peers: 2, dropped: 0, problem: null });
  expect(first.status()).toMatchObject({ signaling: 'connected' });
});

test('a channel sees no command or secret, and no message above its limit', async () => {
  const bus = new Bus();
  const one = newTransport();
  const other = newTransport();
  const seen: Uint8Array[] = [];
  bus.alter = (message) => (seen.push(message), [message]);
  for (const transport of [one, other]) bus.add(transport, { maxMessageBytes: 200 });
  const first = await create(one);
  const second = await join(other, first);
  await second.propose('a secret '.repeat(10_000));
  expect(first.state[0]).toHaveLength(90_000);
  expect(Math.max(...seen.map(({ byteLength }) => byteLength))).toBe(200);
  const traffic = Buffer.concat(seen).toString('latin1');
  for (const secret of ['a secret', first.invite.slice(-40)]) expect(traffic.includes(secret)).toBe(false);
});

test('the status names a closed channel as the cause, and the group resumes on a new one', async () => {
  const one = newTransport();
  const other = newTransport();
  const first = await create(one);
  const second = await join(other, first, true);
  await until(() => second.status().cause?.kind === 'transport-unavailable');
  const cut = connect(one, other);
  await second.propose('one');
  cut();
  await until(() => second.status().cause?.kind === 'transport-unavailable');
  expect(other.status()).toMatchObject({ channels: 0, peers: 0, problem: 'no channel is open' });
  const proposed = second.propose('two', { timeoutMs: Infinity });
  connect(one, other);
  expect(await proposed).toBe(2);
  await until(() => second.status().cause === undefined);
});

test('the status distinguishes a channel with nobody on it from one that delivers only garbage', async () => {
  const bus = new Bus();
  const transport = newTransport();
  const channel = bus.add(transport);
  const group = await join(transport, await create(newTransport()), true);
  channel.receive('{"a message":"of the application"}');
  await until(() => group.status().cause?.kind === 'no-members-online');
  expect(group.status().cause).toMatchObject({ isLocalOnly: false });
  channel.receive(Uint8Array.of(1, 2, 3));
  await until(() => group.status().cause?.kind === 'transport-unavailable');
  expect(transport.status()).toMatchObject({ dropped: 2, problem: expect.stringContaining('damaged') as string });
});

test('garbage between the messages does not disturb a link', async () => {
  const bus = new Bus();
  const one = newTransport();
  const other = newTransport();
  bus.alter = (message) => {
    const flipped = message.map((byte, i) => (i === message.length - 5 ? byte ^ 1 : byte));
    return [null, 'text', {}, new ArrayBuffer(0), message.subarray(0, -1), flipped, new Blob([message.slice()])];
  };
  for (const transport of [one, other]) bus.add(transport);
  const first = await create(one);
  expect(await (await join(other, first)).propose('one')).toBe(1);
  expect((await first.diagnose()).peers).toMatchObject([{ state: 'connected', failures: 0 }]);
});

test('messages wait for the promise of `send`', async () => {
  const bus = new Bus();
  const one = newTransport();
  const other = newTransport();
  let overlaps = 0;
  for (const transport of [one, other]) {
    let isSending = false;
    const send = async (message: Uint8Array): Promise<void> => {
      if (isSending) overlaps++;
      isSending = true;
      await new Promise(setImmediate);
      isSending = false;
      bus.send(message);
    };
    bus.add(transport, { send });
  }
  const first = await create(one);
  expect(await (await join(other, first)).propose('x'.repeat(200_000))).toBe(1);
  expect(overlaps).toBe(0);
});

test('`send` may be a method', async () => {
  class Sink {
    readonly #messages: Uint8Array[] = [];
    send(message: Uint8Array): void {
      this.#messages.push(message);
    }
    get count(): number {
      return this.#messages.length;
    }
  }
  const transport = newTransport();
  const sink = new Sink();
  transport.addChannel(sink);
  await until(() => sink.count > 0 || transport.status().problem);
  expect(transport.status().problem).toBeNull();
});

test('invalid channels and transports are rejected', async () => {
  const transport = newTransport();
  const send = (): void => undefined;
  expect(() => transport.addChannel({} as never)).toThrow('send must be a function');
  expect(() => transport.addChannel({ send, maxMessageBytes: 63 })).toThrow('of at least 64');
  transport.close();
  expect(() => transport.addChannel({ send })).toThrow('this transport is closed');
  const options = { machine: list, storage: 'memory', transport: { send } } as never;
  await expect(createGroup(options)).rejects.toThrow('transport must be the result of createTransport');
});
