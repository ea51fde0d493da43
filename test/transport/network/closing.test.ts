/** Closing WebRTC connections: the peer is notified, and neither end waits long. */
import { describe, expect, test } from 'vitest';
import { type LinkEnd, noBinding } from '../../../src/transport/link.ts';
import { OpenConnections } from '../../../src/transport/network/open-connections.ts';
import type { Connect, ConnectionListener, Connection } from '../../../src/transport/network/connection.ts';
import { NetworkLink } from '../../../src/transport/network/network-link.ts';
import { closeMessage, isCloseMessage } from '../../../src/transport/wire/fragments.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

/** A fake connection that records its method calls and the messages sent on its control channel. */
class Line implements Connection {
  readonly facts = { isReachable: true, binding: noBinding, path: () => Promise.reject(new Error('there is none')) };
  readonly told: string[] = [];
  isBroken = false;

  readonly control = {
    send: (message: Uint8Array) => {
      if (this.isBroken) throw new Error('not open');
      this.told.push(isCloseMessage(message) ? 'goodbye' : 'frame');
    },
  };

  signal(): void {
    this.told.push('signal');
  }

  destroy(): void {
    this.told.push('destroy');
  }
}

describe('closing a WebRTC link', () => {
  function openLink() {
    const line = new Line();
    const clock = new VirtualClock();
    const ends = [] as LinkEnd[];
    const listener = { received: () => undefined, closed: (end: LinkEnd) => ends.push(end) };
    const channels = { control: line.control, bulk: { send: () => undefined } };
    const link = new NetworkLink({ connection: line, channels, clock }, listener);
    return { line, clock, ends, link };
  }

  test('sends a goodbye message, and waits for the peer before destroying the connection', () => {
    const { line, clock, ends, link } = openLink();
    link.close();
    link.close();
    expect(ends).toHaveLength(1);
    clock.pass(1000);
    expect(line.told).toEqual(['goodbye']);
    link.ended({ reason: 'closed-by-peer', detail: 'the connection was closed' });
    clock.pass(60_000);
    expect([line.told, ends.length]).toEqual([['goodbye', 'destroy'], 1]);
  });

  test.each(['silent', 'asleep'] as const)(
    'with the reason %s destroys the connection immediately, so that no stale frame arrives',
    (reason) => {
      const { line, clock, ends, link } = openLink();
      link.close({ reason, detail: 'it stood still' });
      expect(line.told).toEqual(['destroy']);
      clock.pass(60_000);
      expect([line.told, ends.length]).toEqual([['destroy'], 1]);
    },
  );

  test('destroys the connection after a timeout if the peer does not respond', () => {
    const { line, clock, link } = openLink();
    link.close();
    clock.pass(2000);
    expect(line.told).toEqual(['goodbye', 'destroy']);
  });

  test('destroys the connection immediately if the goodbye message cannot be sent', () => {
    const { line, link } = openLink();
    line.isBroken = true;
    link.close();
    expect(line.told).toEqual(['destroy']);
  });

  test('from both ends simultaneously treats the goodbye message of the peer as the response', () => {
    const { line, clock, ends, link } = openLink();
    link.close();
    link.handleMessage(closeMessage());
    clock.pass(60_000);
    expect(line.told).toEqual(['goodbye', 'destroy']);
    expect(ends).toMatchObject([{ reason: 'closed' }]);
  });
});

test('a page that closes destroys all its connections, and none twice', () => {
  const lines: Line[] = [];
  const connect: Connect = () => {
    const line = new Line();
    lines.push(line);
    return line;
  };
  const listener: ConnectionListener = {
    signal: () => undefined,
    opened: () => ({ handleMessage: () => undefined, ended: () => undefined }),
    received: () => undefined,
    iceChanged: () => undefined,
    gathered: () => undefined,
    closed: () => undefined,
  };
  const connections = new OpenConnections();
  const made = [0, 1, 2].map(() => connections.watched(connect)(true, {}, listener));
  made[1]?.destroy();
  connections.destroy();
  connections.destroy();
  expect(lines.map(({ told }) => told)).toEqual([['destroy'], ['destroy'], ['destroy']]);
});
