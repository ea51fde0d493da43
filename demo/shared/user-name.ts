/** The name under which the user appears in the small applications, and in the live class. */
import { browserStorage, type PageStorage, tabStorage } from './page-storage.ts';

const names =
  'Beluga Cormorant Crab Curlew Dolphin Eider Fulmar Gannet Gull Heron Kittiwake Lobster Marlin Narwhal Nautilus Octopus ' +
  'Osprey Otter Pelican Penguin Petrel Plover Puffin Salmon Sandpiper Sardine Seal Skua Starfish Tern Turtle Walrus';

const key = 'flotilla-demo-name';

/** Kept by the browser once a name was chosen there; until then each tab has a random one. */
const usual = (): PageStorage => (browserStorage.getItem(key) === null ? tabStorage : browserStorage);

/** A random name until there is a chosen one. The tab keeps it, or the browser with `browserStorage`. */
export function userName(storage: PageStorage = usual()): string {
  const known = storage.getItem(key);
  if (known !== null) return known;
  const [number = 0] = crypto.getRandomValues(new Uint16Array(1));
  const all = names.split(' ');
  const name = all[number % all.length] ?? '';
  storage.setItem(key, name);
  return name;
}

/** Chooses the name for all tabs of this browser. */
export function keepUserName(name: string): void {
  browserStorage.setItem(key, name);
}

/** Gives this browser the name that its user has on another device, unless she has chosen one here. */
export function adoptUserName(name: string): void {
  if (name !== '' && names.split(' ').includes(userName(browserStorage))) keepUserName(name);
}
