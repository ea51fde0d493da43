/** The offset to a server's clock, from reports that may be late. */
import { beforeEach, expect, test } from 'vitest';
import { ClockOffset } from '../../../src/member/time/clock-offset.ts';

const hourMs = 3_600_000;
let monotonic: number;
let server: number;
let errorMs: number;
let offset: ClockOffset;

beforeEach(() => {
  monotonic = 0;
  server = 1_700_000_000_000;
  errorMs = 0;
  offset = new ClockOffset({ now: () => monotonic, wallTime: () => server + errorMs });
  offset.linked();
  offset.compare(server);
});

function freeze(milliseconds: number): void {
  monotonic += milliseconds;
  server += milliseconds;
}

function run(seconds: number): void {
  for (let second = 0; second < seconds; second++) {
    freeze(1000);
    offset.read();
  }
}

test('reports that have waited together prove nothing', () => {
  const sentAt = server;
  freeze(hourMs);
  offset.compare(sentAt);
  offset.compare(sentAt + 50);
  run(60);
  expect(offset.read()).toEqual({ aheadMs: 0, isDoubtful: true });
  offset.compare(server);
  expect(offset.read()).toEqual({ aheadMs: 0, isDoubtful: false });
});

test('a report from before a freeze proves nothing over a link that opens after it', () => {
  const sentAt = server;
  freeze(hourMs);
  offset.linked();
  offset.compare(sentAt);
  expect(offset.read().aheadMs).toBe(0);
});

test('a sleep that stops the monotonic clock changes no offset, even if an old report is read after it', () => {
  const sentAt = server;
  server += hourMs;
  offset.compare(sentAt);
  run(2);
  expect(offset.read()).toEqual({ aheadMs: 0, isDoubtful: true });
  offset.compare(server);
  run(60);
  expect(offset.read()).toEqual({ aheadMs: 0, isDoubtful: false });
});

test("two reports at different times show that the server's clock was set back", () => {
  run(600);
  server -= hourMs;
  errorMs = hourMs;
  offset.compare(server);
  run(6);
  offset.compare(server);
  expect(offset.read()).toEqual({ aheadMs: hourMs, isDoubtful: false });
});

test('jitter changes nothing', () => {
  for (const delayMs of [900, 0, 400]) {
    run(10);
    offset.compare(server - delayMs);
    expect(offset.read()).toEqual({ aheadMs: 0, isDoubtful: false });
  }
});
