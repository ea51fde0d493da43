/** Counts the messages, synced writes and WebRTC connections of groups of several sizes, in virtual time. */
import { commandIntervalMs, type Counts } from '../test/server-simulation/tests/crowd/counts.ts';
import { Crowd } from '../test/server-simulation/tests/crowd/crowd.ts';
import type { Measure } from './measure.ts';
import { atEnd, step } from './watchdog.ts';

type Tell = (name: string, value: number, unit: string) => void;

const defaultSizes = [3, 10, 30, 60, 200];
const commands = 20;
/** The commands after which a member expects further ones. */
const warmUpCommands = 4;
/** The time in which the last arrivals become voters, and their reports are delivered. */
const settledMs = 12_000;
/** The time in which the reports and writes that follow a command are over. */
const afterCommandMs = 7000;
/** A minute, and the time that a group needs to notice it. */
const restAfterMs = 70_000;
/** Long enough for several periods of every keep-alive. */
const idleSeconds = 20;
const arrivalMs = 2000;
/** The real time that a phase may take for each simulated browser. */
const msPerBrowser = 5000;

/** Adds the messages from the server, which no page sends. */
const messagesOf = ({ sent, socketSent, socketReceived }: Counts): number =>
  sent.messages + socketSent.messages + socketReceived.messages;

async function measureArrival(crowd: Crowd, size: number, tell: Tell): Promise<void> {
  await crowd.grow(size - 1);
  await crowd.sleep(5000);
  const { total, pages } = await crowd.measure(async () => {
    await crowd.grow(size);
    await crowd.sleep(arrivalMs);
  });
  tell('arrival', total.sent.bytes / 1000, 'kB');
  tell('arrival.page', Math.max(...pages.map(({ sent }) => sent.bytes)) / 1000, 'kB from the page that sends most');
}

/** Returns the data channel messages per second of all pages together. */
async function idleRate(crowd: Crowd, seconds: number): Promise<number> {
  const { total } = await crowd.measure(() => crowd.sleep(1000 * seconds));
  return total.sent.messages / seconds;
}

async function measureCommands(crowd: Crowd, tell: Tell): Promise<void> {
  // A command keeps the group from resting, so that the baseline has the heartbeats of an active group.
  await crowd.propose(0);
  await crowd.sleep(afterCommandMs);
  const idle = ((await idleRate(crowd, 8)) * commandIntervalMs) / 1000;
  await crowd.proposeEverySecond(warmUpCommands);
  const { total, pages } = await crowd.measure(() => crowd.proposeEverySecond(commands));
  tell('command', total.sent.messages / commands - idle, 'messages beyond the idle traffic');
  const leader = (await crowd.pages()).findIndex(({ isLeader }) => isLeader);
  const leaderWrites = pages[leader]?.syncedWrites ?? Number.NaN;
  const followerWrites = (total.syncedWrites - leaderWrites) / (pages.length - 1);
  tell('writes.leader', leaderWrites / commands, 'per command');
  tell('writes.follower', followerWrites / commands, 'per command');
}

async function measurePaces(crowd: Crowd, size: number, tell: Tell): Promise<void> {
  for (const pauseMs of [250, 1000, 2000, 5000]) {
    const propose = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) {
        await crowd.propose(i % size);
        await crowd.sleep(pauseMs);
      }
    };
    await propose(warmUpCommands);
    const count = 60_000 / pauseMs;
    const { total } = await crowd.measure(() => propose(count));
    tell(`writes.${pauseMs}ms.synced`, total.syncedWrites / size / count, 'per page and command');
    tell(`writes.${pauseMs}ms.relaxed`, total.relaxedWrites / size / count, 'per page and command');
  }
  await crowd.sleep(restAfterMs);
  const { total } = await crowd.measure(() => crowd.sleep(60_000));
  tell('writes.rest.synced', total.syncedWrites / size, 'per page and minute');
  tell('writes.rest.relaxed', total.relaxedWrites / size, 'per page and minute');
}

/** Call it right after a command. */
async function measureIdle(crowd: Crowd, size: number, tell: Tell): Promise<void> {
  const unit = 'messages per page and second';
  await crowd.sleep(afterCommandMs);
  tell('idle.soon', (await idleRate(crowd, idleSeconds)) / size, unit);
  await crowd.sleep(restAfterMs - afterCommandMs - 1000 * idleSeconds);
  tell('idle.later', (await idleRate(crowd, idleSeconds)) / size, unit);
}

async function measureServer(crowd: Crowd, size: number, tell: Tell): Promise<void> {
  await crowd.begin({ server: {}, hasPresence: true });
  await crowd.grow(size);
  await crowd.sleep(settledMs);
  const ends = (await crowd.pages()).map(({ openConnections }) => openConnections);
  tell('server.links', ends.reduce((sum, count) => sum + count, 0) / 2, 'WebRTC connections');
  tell('server.links.page', Math.max(...ends), 'WebRTC connections of the page that has most');
  await crowd.propose(0);
  await crowd.sleep(afterCommandMs);
  const idle = await crowd.measure(() => crowd.sleep(commandIntervalMs * commands));
  const busy = await crowd.measure(() => crowd.proposeEverySecond(commands));
  const messages = messagesOf(busy.total) - messagesOf(idle.total);
  tell('server.command', messages / commands, 'messages beyond the idle traffic');
}

export const traffic: Measure = async (report, { isSmallest, sizes = isSmallest ? [3] : defaultSizes }) => {
  const crowd = await Crowd.start();
  atEnd(() => crowd.stop());
  for (const size of sizes) {
    const tell: Tell = (name, value, unit) => {
      report({ name: `traffic.${size}.${name}`, value, unit, n: 1 });
      step(`the figure after ${name}, for ${size} browsers`, size * msPerBrowser);
    };
    step(`the simulation of ${size} browsers`, size * msPerBrowser);
    await crowd.begin();
    await measureArrival(crowd, size, tell);
    await crowd.sleep(settledMs);
    await measureCommands(crowd, tell);
    await measureIdle(crowd, size, tell);
    if (size === Math.min(...sizes)) await measurePaces(crowd, size, tell);
    step(`the simulation of ${size} browsers with a server`, size * msPerBrowser);
    await measureServer(crowd, size, tell);
  }
};
