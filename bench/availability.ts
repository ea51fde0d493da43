/**
 * A model, not a measurement: the share of writes that wait, by how often users are online. It tracks who holds the
 * votes. Users come and go independently and write at an even rate while online. Every connection succeeds, the server
 * never fails, and no user returns because another one asked.
 */
import { blockedMeetings } from './meetings.ts';
import type { Measure } from './measure.ts';

/** All times are in seconds. */
interface Usage {
  readonly users: number;
  readonly meanVisit: number;
  readonly meanAbsence: number;
  /** The share of visits that end with a closed tab. The others end silently, with a locked screen or a closed lid. */
  readonly closes: number;
  readonly hoursPerDay: number;
}

interface User {
  isOnline: boolean;
  wasClosed: boolean;
  connectedAt: number;
  leftAt: number;
  changesAt: number;
}

const usages: Readonly<Record<string, Usage>> = {
  phones: { users: 3, meanVisit: 60, meanAbsence: 8340, closes: 0, hoursPerDay: 14 },
  'online-20': { users: 5, meanVisit: 1800, meanAbsence: 7200, closes: 0.2, hoursPerDay: 8 },
  'online-50': { users: 5, meanVisit: 3600, meanAbsence: 3600, closes: 0.2, hoursPerDay: 8 },
  'online-80': { users: 5, meanVisit: 7200, meanAbsence: 1800, closes: 0.2, hoursPerDay: 8 },
};

/** Assumed delays: connecting a new page and a resumed one, an election, and a silent voter losing its vote. */
const delay = { open: 2, resume: 4, election: 2, silentVoter: 2, demotion: 4 };
/** Users do not notice a shorter pause. */
const noticeable = 2;
/** All delays have elapsed this long after a user came or left, so the model can skip to the next change. */
const settling = 12;

/** Returns the percentages of writes that pause for some seconds, and that wait for another user. */
function simulate(
  usage: Usage,
  hasServer: boolean,
  days: number,
  random: () => number,
): { paused: number; blocked: number } {
  const duration = (mean: number): number => Math.ceil(-mean * Math.log(random()));
  const newUser = (): User => ({
    isOnline: true,
    wasClosed: false,
    connectedAt: 0,
    leftAt: 0,
    changesAt: duration(usage.meanVisit),
  });
  let leader = newUser();
  const users = [leader, ...Array.from({ length: usage.users - 1 }, newUser)];
  let voters = hasServer ? [leader] : users;
  let now = 0;
  let changedAt = 0;
  let pausedUntil = 0;
  const isConnected = (user: User): boolean => user.isOnline && user.connectedAt <= now;

  const toggle = (user: User): void => {
    user.isOnline = !user.isOnline;
    user.changesAt = now + duration(user.isOnline ? usage.meanVisit : usage.meanAbsence);
    changedAt = now;
    if (user.isOnline) {
      user.connectedAt = now + (user.wasClosed ? delay.open : delay.resume);
      return;
    }
    user.wasClosed = random() < usage.closes;
    user.leftAt = now;
    const successor = voters.find(isConnected);
    // With two voters, leadership moves only by a handover.
    if (user === leader && successor !== undefined && (user.wasClosed || voters.length > 2)) leader = successor;
    if (user.wasClosed || !voters.includes(user)) return;
    if (hasServer || voters.length === 2) pausedUntil = now + delay.silentVoter;
    else pausedUntil = now + (leader === successor ? delay.election : 0);
  };

  /** The autopilot: one browser votes beside a server; otherwise 1, 2, 3 or 5 do. */
  const chooseVoters = (): User[] => {
    const staying = voters.filter((user) => user.isOnline || (!user.wasClosed && now - user.leftAt < delay.demotion));
    const candidates = [...new Set([...(hasServer ? [] : [leader]), ...staying, ...users.filter(isConnected)])];
    if (hasServer) return candidates.slice(0, 1);
    return candidates.slice(0, candidates.length === 4 ? 3 : 5);
  };

  const seconds = { online: 0, paused: 0, blocked: 0 };
  while (now < days * usage.hoursPerDay * 3600) {
    for (const user of users) if (user.changesAt <= now) toggle(user);
    const present = voters.filter(({ isOnline }) => isOnline);
    const canCommit = hasServer || (voters.length <= 2 ? leader.isOnline : 2 * present.length > voters.length);
    if (canCommit) {
      if (!leader.isOnline) leader = present[0] ?? leader;
      voters = chooseVoters();
    }
    const step = now - changedAt < settling ? 1 : Math.min(...users.map(({ changesAt }) => changesAt)) - now;
    for (const user of users.filter(({ isOnline }) => isOnline)) {
      const commitsAlone = !hasServer && user === leader && voters.length <= 2;
      seconds.online += step;
      if (!canCommit) seconds.blocked += step;
      else if (Math.max(pausedUntil, commitsAlone ? 0 : user.connectedAt) - now > noticeable) seconds.paused += step;
    }
    now += step;
  }
  return { paused: (100 * seconds.paused) / seconds.online, blocked: (100 * seconds.blocked) / seconds.online };
}

export const availability: Measure = (report, { isSmallest }) => {
  const days = isSmallest ? 10 : 2000;
  const meetings = isSmallest ? 10 : 20_000;
  let seed = 1;
  const random = (): number => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647;
  for (const [name, usage] of Object.entries(usages)) {
    const { blocked } = simulate(usage, false, days, random);
    const { paused } = simulate(usage, true, days, random);
    report({ name: `availability.${name}.blocked`, value: blocked, unit: '% of writes, no server', n: days });
    report({ name: `availability.${name}.paused`, value: paused, unit: '% of writes, with a server', n: days });
  }
  for (const team of [5, 8]) {
    for (const minVoters of [undefined, 3, 5]) {
      const value = blockedMeetings({ team, attendance: 0.8, minVoters }, meetings, random);
      const name = `availability.meetings-${team}.min-voters-${minVoters ?? 'none'}`;
      report({ name, value, unit: '% of meetings that cannot write', n: meetings });
    }
  }
};
