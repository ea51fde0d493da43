/**
 * The lecture page. It shows the plan, and "Begin" starts the presentation: a clicker steps through the plan's links in
 * order, with the lab in a full-screen iframe.
 */
import type { ClassProgress } from '../live/class-tasks.ts';
import type { LectureClass } from '../live/lecture-class.tsx';
import { browserStorage } from '../shared/page-storage.ts';
import { whyNoPhones } from '../shared/phone-access.ts';
import { explainFailure } from '../shared/start-problem.ts';
import './lecture.css';

/** A lesson or a task in the lab, or else a slide with the question of its part. */
interface Stop {
  readonly part: string;
  /** When the part begins and ends, in minutes since the lecture has begun. */
  readonly begins: number;
  readonly ends: number;
  /** The text of the link, or the question. */
  readonly text: string;
  /** What it begins with, as in the address of the lab. */
  readonly hash: string;
  /** The same without the step. */
  readonly id: string;
  /** The id of the task. */
  readonly task: string | null;
  readonly isQuestion: boolean;
}

/** The state that survives a reload and is shared with other windows. */
interface LectureProgress {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly hash: string;
  /** The id of the students' class. */
  readonly group?: string | undefined;
  /** Whether a phone has joined. Between two tasks they are all asleep. */
  readonly hasPhones?: boolean | undefined;
}

const find = (selector: string, within: ParentNode = document): HTMLElement => {
  const element = within.querySelector<HTMLElement>(selector);
  if (element === null) throw new Error(`the page has no ${selector}`);
  return element;
};

const plan = find('#plan');
const stage = find('#stage');
const black = find('#black');
const slide = find('#slide');

const idIn = (hash: string): string => hash.replace(/&step=\d+$/, '');
const stops = stopsOf(plan);
const minutesInAll = stops.at(-1)?.ends ?? 0;

function stopsOf(page: HTMLElement): readonly Stop[] {
  let begins = 0;
  return [...page.querySelectorAll('section')].flatMap((section) => {
    const data = find('data', section) as HTMLDataElement;
    const ends = begins + Number(data.value);
    const part = { part: find('h2', section).firstChild?.textContent?.trim() ?? '', begins, ends };
    data.textContent = `${begins} to ${ends} min`;
    begins = ends;
    const links = [...section.querySelectorAll<HTMLAnchorElement>('.stops a')].map(({ hash, textContent: text }) => {
      const task = /^#task=(.*)/.exec(hash)?.[1] ?? null;
      return { ...part, text, hash, id: idIn(hash), task, isQuestion: false };
    });
    if (links.length > 0) return links;
    const hash = `#part=${section.id}`;
    return [{ ...part, text: find('.question', section).textContent, hash, id: hash, task: null, isQuestion: true }];
  });
}

const storedAs = 'flotilla-lecture';
/** The age, in milliseconds, after which saved state is treated as belonging to an earlier lecture. */
const longestMs = 3 * 3_600_000;

const stored = JSON.parse(browserStorage.getItem(storedAs) ?? 'null') as LectureProgress | null;
let begun = stored !== null && Date.now() - stored.at < longestMs ? stored : null;

/** The number of the stop that is shown. */
let here = 0;

/**
 * The lab at the stop that is shown and at those beside it, so that the hall does not wait for the next lesson, and a
 * step back finds the last one as it was left.
 */
const frames = new Map<number, { readonly frame: HTMLIFrameElement; readonly loaded: Promise<unknown> }>();

function load(at: number, hash: string): void {
  const stop = stops[at];
  if (stop === undefined || stop.isQuestion || frames.has(at)) return;
  // The lab of a task plays from the beginning, also where nobody sees it.
  if (stop.task !== null && at !== here && hasPhones()) return;
  const frame = document.createElement('iframe');
  frame.title = stop.text;
  frame.classList.toggle('shown', at === here);
  frame.src = `../lab/?embed=1&steered=1${hash}`;
  const loaded = new Promise((resolve) => {
    frame.addEventListener('load', () => {
      // The focus may be in there.
      frame.contentWindow?.addEventListener('keydown', onKey, true);
      resolve(null);
    });
  });
  frames.set(at, { frame, loaded });
  slide.before(frame);
}

/** @param hash with the step, if it is not the first */
function show(at: number, hash?: string): void {
  const stop = stops[at];
  if (stop === undefined) return;
  here = at;
  isDoneHere = false;
  for (const [place, { frame }] of frames) {
    frame.classList.toggle('shown', place === at);
    if (Math.abs(place - at) <= 1) continue;
    frame.remove();
    frames.delete(place);
  }
  if (stop.task === null) load(at, hash ?? stop.hash);
  find('h2', slide).textContent = stop.part;
  find('p', slide).textContent = stop.text;
  audience?.set(stop.task).catch(showError);
  showAudience();
  tick();
  // What is shown comes first.
  void Promise.resolve(frames.get(at)?.loaded).then(() => {
    if (here !== at) return;
    load(at + 1, stops[at + 1]?.hash ?? '');
    // Entered from behind: the lab shows the end of a lesson that has fewer steps.
    load(at - 1, `${stops[at - 1]?.id ?? ''}&step=99`);
  });
}

/** With the step, which the lab puts into its own address. */
function addressHere(): string {
  const { id = '' } = stops[here] ?? {};
  const frame = frames.get(here)?.frame;
  // Nothing is in its address while it loads.
  const shown = [frame?.contentWindow?.location.hash ?? '', new URL(frame?.src ?? location.href).hash];
  return shown.find((hash) => idIn(hash) === id) ?? id;
}

/** Shows the clock, and remembers the place. */
function tick(): void {
  const stop = stops[here];
  if (begun === null || stop === undefined || stage.hidden) return;
  begun = { ...begun, hash: addressHere() };
  browserStorage.setItem(storedAs, JSON.stringify(begun));
  history.replaceState(null, '', begun.hash);
  const minutes = (Date.now() - begun.at) / 60_000;
  const behind = Math.ceil(minutes - stop.ends);
  const ahead = Math.floor(stop.begins - minutes);
  const pace = behind > 0 ? `${behind} min behind` : ahead > 0 ? `${ahead} min ahead` : 'on schedule';
  find('#part').textContent = stop.part;
  find('#pace').textContent = `${Math.floor(minutes)} of ${minutesInAll} min, ${pace}`;
  void stayAwake();
}
setInterval(tick, 1000);

/** The phones of the students; null until they can join. */
let audience: LectureClass | null = null;
let opening: Promise<void> | null = null;
/** The lecturer does the task, although there are phones. */
let isDoneHere = false;
let canPhonesJoin = false;

const hasPhones = (): boolean => begun?.hasPhones === true;

/** Their class stays open until this page closes, so that no phone is lost between two tasks. */
async function openAudience(): Promise<void> {
  const { drawCode, openClass } = await import('../live/lecture-class.tsx');
  audience = await openClass(begun?.group);
  if (begun !== null) begun = { ...begun, group: audience.id };
  // The class is saved before its code is shown, so that a reload keeps it.
  tick();
  drawCode(find('#code'), audience.address);
  find('#class').hidden = false;
  audience.onChange(showAudience);
  await audience.set(stops[here]?.task ?? null);
}

const showError = (error: unknown): void => {
  find('#joined').textContent = `Phones cannot take part. ${explainFailure(error)}`;
};

const countOf = ({ done, of }: ClassProgress): string =>
  of === 0 ? 'Take out your phones' : `${done} of ${of} finished`;

/** Where no phone is, a task is done on the projector. */
function showAudience(): void {
  const { task = null, isQuestion = false, hash = '' } = stops[here] ?? {};
  if (begun !== null && (audience?.joined ?? 0) > 0) begun = { ...begun, hasPhones: true };
  slide.hidden = !isQuestion && (task === null || !hasPhones() || isDoneHere);
  if (slide.hidden) load(here, hash);
  if (audience === null) return;
  const { joined, progress } = audience;
  // Tabs of this browser can join even where phones cannot.
  const isExpected = canPhonesJoin || hasPhones();
  const count = isExpected ? `${joined} joined` : '';
  find('#joined').textContent = count;
  find('#done').textContent = progress === null || !isExpected ? count : countOf(progress);
  find('#try').hidden = task === null;
}

/** Moves to an adjacent stop as a new history entry, so that the browser's Back button returns to this one. */
function move(by: 1 | -1): void {
  const stop = stops[here + by];
  if (stop === undefined) return;
  // Saves the current step in the entry that is left.
  tick();
  history.pushState(null, '', stop.hash);
  show(here + by);
}

addEventListener('popstate', () => {
  const { hash } = location;
  const at = stops.findIndex(({ id }) => id === idIn(hash));
  if (at < 0) leave();
  else if (stage.hidden) resumeAt(hash);
  else show(at, hash);
});

function press(key: 'PageDown' | 'PageUp'): void {
  // After a reload, and after the first Escape, the browser waits for a key before it lets the page fill the screen.
  fillScreen();
  if (slide.hidden) frames.get(here)?.frame.contentWindow?.postMessage({ flotilla: 'press', key }, location.origin);
  else move(key === 'PageDown' ? 1 : -1);
}

addEventListener(
  'message',
  ({ origin, source, data }: MessageEvent<{ flotilla?: string; direction?: string } | null>) => {
    const isOver = data?.flotilla === 'over' && source === frames.get(here)?.frame.contentWindow;
    if (origin === location.origin && isOver) move(data.direction === 'next' ? 1 : -1);
  },
);

const keys: Readonly<Record<string, () => void>> = {
  PageDown: () => press('PageDown'),
  PageUp: () => press('PageUp'),
  b: () => (black.hidden = false),
  '.': () => (black.hidden = false),
  // Clickers send it to begin. Ctrl+R still loads the page again.
  F5: () => begin(),
  Escape: () => leave(),
};

/** In this page and in its frames. */
function onKey(event: KeyboardEvent): void {
  const action = keys[event.key];
  if (action === undefined || event.ctrlKey || event.altKey || event.metaKey) return;
  if (stage.hidden && event.key !== 'F5') return;
  if (event.key.length === 1 && (event.target as Element).matches(':read-write')) return;
  event.preventDefault();
  event.stopImmediatePropagation();
  if (event.repeat) return;
  // The first press on a black screen only ends that.
  if (black.hidden) action();
  else black.hidden = true;
}
addEventListener('keydown', onKey, true);

function fillScreen(): void {
  // Where the browser refuses, the lecture fills the window.
  if (document.fullscreenElement === null) document.documentElement.requestFullscreen().catch(() => undefined);
}

let awake: WakeLockSentinel | null = null;

/** Otherwise the screen goes dark while the students think. */
async function stayAwake(): Promise<void> {
  // Released when another tab is looked at.
  if (awake?.released === false || document.hidden || !('wakeLock' in navigator)) return;
  awake = await navigator.wakeLock.request('screen').catch(() => null);
}

/** Starts or resumes the presentation. */
function begin(): void {
  fillScreen();
  if (!stage.hidden) return;
  stage.hidden = false;
  plan.inert = true;
  begun ??= { at: Date.now(), hash: '', group: audience?.id };
  const { hash } = begun;
  const at = stops.findIndex(({ id }) => id === idIn(hash));
  show(Math.max(0, at), at < 0 ? undefined : hash);
  opening ??= openAudience().catch(showError);
}

function resumeAt(hash: string): void {
  begun = { at: Date.now(), ...begun, hash };
  begin();
}

function leave(): void {
  stage.hidden = true;
  plan.inert = false;
  history.replaceState(null, '', location.pathname + location.search);
  offer();
}

function offer(): void {
  find('#begin').textContent = begun === null ? 'Start' : 'Continue';
  find('#restart').hidden = begun === null;
  find('#begin').focus();
}

void whyNoPhones('../live/').then((reason) => {
  canPhonesJoin = reason === null;
  find('#no-phones').hidden = canPhonesJoin;
  find('#no-phones span').textContent = reason;
  for (const offer of document.querySelectorAll<HTMLElement>('.with-phones')) offer.hidden = !canPhonesJoin;
  if (audience !== null) showAudience();
});
find('#try').addEventListener('click', () => {
  isDoneHere = true;
  showAudience();
});
find('#begin').addEventListener('click', begin);
find('#restart').addEventListener('click', () => {
  begun = null;
  for (const { frame } of frames.values()) frame.remove();
  frames.clear();
  begin();
});
// After a reload, or with the address in another window.
if (stops.some(({ id }) => id === idIn(location.hash))) resumeAt(location.hash);
else offer();
