/** Joins the game of the invite in the address. */
import { joinGroup } from '../../src/index.ts';
import { portableLocales } from '../../src/machine/environment/portable-locale.ts';
import { intlServices } from '../../src/machine/environment/regional-intl.ts';
import { type Game, sail, type Ship, ships, targets } from './ships.ts';

export interface EnginesPage {
  readonly game: Promise<Game>;
  /** The result of all moves with this engine's own `Math`. */
  readonly unsealed: Ship;
  /** The locales of the fixed list that a service of this engine's `Intl` lacks. */
  readonly missingLocales: readonly string[];
}

const lacks = (locale: string) => (service: string) =>
  (Reflect.get(Intl, service) as typeof Intl.Collator).supportedLocalesOf(locale).length === 0;

Object.assign(globalThis, {
  game: joinGroup({ machine: ships, iceServers: [], invite: location.href }),
  unsealed: targets.reduce(sail, ships.initial),
  missingLocales: [...portableLocales].filter((locale) => intlServices.some(lacks(locale))),
} satisfies EnginesPage);
