/**
 * A page with the rules from "Time zone and locale" in docs/guides/determinism.md. It joins the invite in its address,
 * or else creates a group.
 */
import 'virtual:readme/local-zone.ts';
import { fromAbsolute, getLocalTimeZone, parseDateTime } from '@internationalized/date';
import { addDays } from 'date-fns/addDays';
import dayjs from 'dayjs';
import { DateTime, Settings } from 'luxon';
import { club } from 'virtual:readme/club.ts';
import { isWeekendInDateFns, isWeekendInDayjs, isWeekendInLuxon } from 'virtual:readme/weekends.ts';
import { createGroup, defineMachine, type Group, hasInvite, joinGroup } from '../../src/index.ts';

interface Booking {
  readonly name: string;
  readonly at: number;
  /** The calendar day at the club. */
  readonly day: string;
  /** The date and the time at the club, without an offset. */
  readonly text: string;
}

/** What plain JavaScript and each library say about a booking. */
interface Findings {
  readonly isWeekend: boolean[];
  /** 02:30 on the following day, in the default zone. */
  readonly nextNight: number[];
  /** The booking's time, from the club's wall clock and back. */
  readonly atClub: { readonly at: number; readonly text: string };
}

interface State {
  readonly club: typeof club.initial;
  readonly findings: Findings[];
}

const initial: State = { club: club.initial, findings: [] };

function nextNightOf(day: string): number[] {
  const text = `${day}T02:30`;
  const [year = 0, month = 0, date = 0] = day.split('-').map(Number);
  const written = new Date(`${month}/${date}/${year}, 2:30:00 AM`);
  return [
    new Date(year, month - 1, date + 1, 2, 30).getTime(),
    written.setDate(written.getDate() + 1),
    addDays(text, 1).getTime(),
    dayjs(text).add(1, 'day').valueOf(),
    DateTime.fromISO(text).plus({ days: 1 }).toMillis(),
  ];
}

const machine = defineMachine({
  name: 'club',
  pinned: true,
  utc: true,
  initial,
  apply(state, { name, at, day, text }: Booking, context) {
    let next = state.club;
    try {
      next = club.apply(state.club, { name, at }, context).state;
    } catch {
      // The findings record the refusal.
    }
    const isWeekend = [next === state.club, isWeekendInDateFns(day), isWeekendInDayjs(at), isWeekendInLuxon(at)];
    const atClub = {
      at: parseDateTime(text).toDate('Europe/Berlin').getTime(),
      text: fromAbsolute(at, 'Europe/Berlin').toString().slice(0, 16),
    };
    const findings = [...state.findings, { isWeekend, nextNight: nextNightOf(day), atClub }];
    return { state: { club: next, findings }, result: null };
  },
});

export interface ClubPage {
  readonly opened: Promise<Group<State, Booking, null>>;
  /** Returns the zone and the locale that Luxon uses outside the rules. */
  readonly regionOfPage: () => string;
  /** Returns the zone that `@internationalized/date` uses outside the rules. */
  readonly zoneOfPage: () => string;
}

Settings.defaultLocale = navigator.language;
const options = { machine, iceServers: [] };
const signaling = new URLSearchParams(location.search).get('signaling') ?? '';

Object.assign(globalThis, {
  opened: hasInvite(location.href)
    ? joinGroup({ ...options, invite: location.href })
    : createGroup({ ...options, signaling }),
  regionOfPage: () => `${DateTime.now().zoneName} ${DateTime.now().locale}`,
  zoneOfPage: getLocalTimeZone,
} satisfies ClubPage);
