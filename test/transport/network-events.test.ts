import { afterEach, expect, test, vi } from 'vitest';
import { watchNetwork } from '../../src/browser/page-network.ts';
import { limitEvents, type NetworkEvent } from '../../src/transport/network-events.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';

afterEach(() => void vi.unstubAllGlobals());

test('a storm of one event is rate-limited, keeps its last event, and does not delay another kind', () => {
  const clock = new VirtualClock();
  const passed: NetworkEvent[] = [];
  const report = limitEvents(clock, (event) => passed.push(event));
  for (let i = 0; i < 100; i++) report('resumed');
  report('online');
  expect(passed.splice(0)).toEqual(['resumed', 'resumed', 'resumed', 'online']);
  clock.pass(60_000);
  expect(passed).toEqual(['resumed']);
});

test("the browser's events are reported until the host closes", () => {
  const page = new EventTarget();
  const document = { visibilityState: 'hidden' };
  const connection = Object.assign(new EventTarget(), { type: 'wifi' });
  vi.stubGlobal('addEventListener', page.addEventListener.bind(page));
  vi.stubGlobal('document', document);
  vi.stubGlobal('navigator', { connection });
  const reported: NetworkEvent[] = [];
  const watching = new AbortController();
  watchNetwork((event) => reported.push(event), watching.signal);
  const fire = (target: EventTarget, ...types: readonly string[]): NetworkEvent[] => {
    for (const type of types) target.dispatchEvent(new Event(type));
    return reported.splice(0);
  };

  expect(fire(page, 'offline', 'online', 'pageshow')).toEqual(['offline', 'online', 'resumed']);
  expect(fire(page, 'visibilitychange', 'resume')).toEqual(['resumed']);
  document.visibilityState = 'visible';
  expect(fire(page, 'visibilitychange')).toEqual(['resumed']);
  connection.type = 'cellular';
  expect(fire(connection, 'change', 'change')).toEqual(['online', 'resumed']);
  watching.abort();
  expect([...fire(page, 'online'), ...fire(page, 'resume'), ...fire(connection, 'change')]).toEqual([]);
});
