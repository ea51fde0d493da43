/** The landing page: closes and reopens its two live tabs, and describes each event in a status line. */
import type { Places, TabEvent } from '../live-example/view.ts';
import './home.css';

/** A live tab. It is an iframe, which Flotilla treats like any other tab of the browser. */
interface Tab {
  readonly colour: string;
  readonly frame: HTMLIFrameElement;
  /** What it shows; null before its group is open. */
  shows: Places | null;
  wasClosed: boolean;
}

const find = (selector: string, within: ParentNode = document): HTMLElement => {
  const element = within.querySelector<HTMLElement>(selector);
  if (element === null) throw new Error(`the page has no ${selector}`);
  return element;
};

const story = find('#story');
const contest = find('#contest') as HTMLButtonElement;

const blue = tabOf('blue');
const orange = tabOf('orange');
const otherOf = (tab: Tab): Tab => (tab === blue ? orange : blue);

/** When the leader was closed, until the other tab has taken over. */
let handover: { readonly since: number } | null = null;
/** The place that both tabs claimed, and how many of the two outcomes are pending. */
let wanted = { place: 0, pending: 0 };

function tabOf(colour: string): Tab {
  const place = find(`[data-tab="${colour}"]`);
  const tab: Tab = {
    colour,
    frame: find('iframe', place) as HTMLIFrameElement,
    shows: null,
    wasClosed: false,
  };
  // Set here, not in the HTML, so that no message from the frame arrives before this script listens.
  tab.frame.src = `live-example/?boat=${colour}`;
  const show = (isOpen: boolean): void => {
    place.classList.toggle('closed', !isOpen);
    find(isOpen ? '.close' : '.open', place).focus();
    contest.disabled = !(blue.frame.isConnected && orange.frame.isConnected);
  };
  find('.close', place).addEventListener('click', () => {
    story.textContent = closed(tab);
    // Removing the frame unloads its page, like closing a tab.
    tab.frame.remove();
    Object.assign(tab, { shows: null, wasClosed: true });
    show(false);
  });
  find('.open', place).addEventListener('click', () => {
    place.append(tab.frame);
    show(true);
  });
  return tab;
}

function closed(tab: Tab): string {
  const other = otherOf(tab);
  // Read from the frame itself, because its `elected` message may still be in flight.
  const wasLeader = tab.frame.contentDocument?.documentElement.classList.contains('leader') === true;
  handover = wasLeader && other.shows !== null ? { since: performance.now() } : null;
  if (!other.frame.isConnected)
    return 'Both tabs are closed. The boats are persisted in IndexedDB: reopen a tab to see them.';
  return `You closed the ${tab.colour} tab. The ${other.colour} tab keeps working.`;
}

function describe(tab: Tab, event: TabEvent): string | null {
  const { colour } = tab;
  const other = otherOf(tab);
  switch (event.kind) {
    case 'rendered': {
      const isBack = tab.shows === null && tab.wasClosed;
      tab.shows = event;
      return isBack
        ? `The ${colour} tab is back, with ${event.taken === 1 ? 'the boat' : `all ${event.taken} boats`}.`
        : null;
    }
    case 'elected': {
      if (handover === null) return null;
      const ms = Math.round(performance.now() - handover.since);
      handover = null;
      return `You closed the leader. The ${colour} tab took over in ${ms} ms, and no boat was lost.`;
    }
    case 'added':
      if (isWanted(event.place)) return null;
      return other.shows === null
        ? `The ${colour} tab added a boat.`
        : `The ${colour} tab added a boat, and both tabs show it.`;
    case 'removed':
      return `The ${colour} tab removed a boat.`;
    case 'refused':
      return isWanted(event.place)
        ? `Both tabs claimed the same place at the same moment. The ${other.colour} tab got it, and the ${colour} tab got an error.`
        : `That place is taken, so the ${colour} tab got an error.`;
  }
}

function isWanted(place: number): boolean {
  return wanted.place === place && wanted.pending-- > 0;
}

addEventListener('message', ({ origin, source, data }: MessageEvent<TabEvent>) => {
  const tab = [blue, orange].find(({ frame }) => frame.contentWindow === source);
  if (origin !== location.origin || tab === undefined) return;
  story.textContent = describe(tab, data) ?? story.textContent;
});

contest.addEventListener('click', () => {
  const { free = [] } = blue.shows ?? {};
  const place = free[Math.floor(free.length / 2)];
  if (place === undefined) {
    story.textContent = 'Every place is taken. To remove a boat, click it in the tab of its colour.';
    return;
  }
  wanted = { place, pending: 2 };
  for (const { frame } of [blue, orange]) frame.contentWindow?.postMessage(place, location.origin);
});
