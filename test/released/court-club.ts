/** The application whose two browsers are in each `club.br`, and what they contain. */
import type * as Main from '../../src/index.ts';
import { madeBy, readJson, type Release } from './archives.ts';
import type { RecordedBrowser } from './guest-list.ts';

export interface Request {
  readonly note: string;
  readonly at: string;
}

export interface Booking {
  readonly note: string;
  /** The day and the hour in the default time zone, which is UTC for this machine. */
  readonly when: string;
  readonly by: string;
}

export interface Club {
  readonly group: Main.Group<readonly Booking[], Request, null>;
  readonly form: Main.FormDraft<Request, Request, null>;
}

/** The group as its release has last shown it to Ann. */
interface Made {
  readonly id: Main.GroupId;
  readonly state: readonly Booking[];
  readonly users: readonly Pick<Main.UserEntry, 'id' | 'name' | 'role' | 'devices'>[];
  readonly personalLink: string;
}

export const madeClub = (release: Release): Made => (madeBy(release) as { readonly club: Made }).club;

export const browserOf = (release: Release, user: 'ann' | 'ben'): RecordedBrowser =>
  (readJson(release, 'club.br') as Record<typeof user, RecordedBrowser>)[user];

/**
 * Opens the club with the given build, and shows its status and its form. Tests evaluate this function in pages, so it
 * must be self-contained.
 * @param signaling the server that receives the sockets for `ws://signaling.test`, the address in the stores and links
 * @param entry a link, the id of a stored group, or null to create the group
 */
export async function openClub(flotilla: typeof Main, signaling: string, entry: string | null): Promise<Club> {
  const address = 'ws://signaling.test';
  globalThis.WebSocket = class extends WebSocket {
    constructor(url: string | URL, protocols?: string | string[]) {
      super(String(url).replace(address, signaling), protocols);
    }
  };
  const machine = flotilla.defineMachine({
    name: 'courts',
    initial: [] as readonly Booking[],
    may: 'editor',
    pinned: true,
    utc: true,
    apply(state: readonly Booking[], { note, at }: Request, { author }) {
      const date = new Date(at);
      if (date.getDay() === 6) throw new Error('The courts are closed on Saturdays.');
      const booking = { note, when: `${date.toDateString()} ${date.getHours()}h`, by: author.id };
      return { state: [...state, booking], result: null };
    },
  });
  const options = { machine, signaling: address, iceServers: [], outbox: true, autopilot: false };
  const open = (text: string) =>
    text.startsWith('#')
      ? flotilla.joinGroup({ ...options, invite: text, confirmLink: () => true })
      : flotilla.openGroup({ ...options, id: text as Main.GroupId });
  const group = await (entry === null ? flotilla.createGroup(options) : open(entry));

  document.body.innerHTML = `<div id="status"></div><div id="link"></div>
    <form><input name="note"><input name="at"><button>Book</button></form>`;
  const sync = flotilla.trackSync(group, { noun: 'club', people: true, describe: ({ note }) => note });
  flotilla.showSyncStatus(sync, document.querySelector('#status'));
  flotilla.showSyncStatus(flotilla.personalLinkStatus(group), document.querySelector('#link'));
  const form = flotilla.formDraft(group, 'booking', { initial: { note: '', at: '' }, edit: (request) => request });
  flotilla.bindForm(form, document.querySelector('form'));
  document.addEventListener('submit', (event) => {
    event.preventDefault();
    form.submit(form.getSnapshot());
  });
  return { group, form };
}
