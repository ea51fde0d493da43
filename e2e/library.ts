/** Helpers for groups that run the `list` machine in pages that contain only the library. */
import type { Page } from 'playwright/test';
import type { Enter, TabMember } from '../toolkit/playwright/index.ts';
import { list } from './machine.ts';
import type { Flotilla, Options, PageOptions } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

export type ListMember = TabMember<readonly string[], string | Uint8Array, number>;

export interface ListOptions {
  readonly machine: typeof list;
  readonly url: string;
  readonly enter: Enter;
}

export interface LibraryOptions extends PageOptions {
  /** False for a group that has no signaling server, and so is limited to the tabs of a browser. */
  readonly hasServer?: boolean;
}

/**
 * Returns `cluster` options for pages that expose their group as the global `group`.
 * @param site the base address of the test pages
 */
export function listsAt(site: string, { hasServer = true, ...given }: LibraryOptions): ListOptions {
  const enter: Enter = (page, { signaling, invite }) =>
    page.evaluate(
      async (to) => {
        const opening =
          to.invite === null
            ? flotilla.createGroup({ ...options, ...to.server })
            : flotilla.joinGroup({ ...options, invite: to.invite });
        Object.assign(globalThis, { group: await opening });
      },
      { invite, server: hasServer ? { signaling } : {} },
    );
  return { machine: list, url: `${site}library.html?${encodeURIComponent(JSON.stringify(given))}`, enter };
}

/** Opens a group that the page has stored. */
export const reopen: Enter = (page) =>
  page.evaluate(async () => {
    await flotilla.openGroup(options);
  });

/**
 * Pauses a page in the debugger until the returned function is called: no code runs, and its links appear open.
 * Chromium's own freezing is not enough, because a frozen page still receives messages from other tabs.
 */
export async function stop({ page }: Pick<ListMember, 'page'>): Promise<() => Promise<void>> {
  const session = await page.context().newCDPSession(page);
  await session.send('Debugger.enable');
  await session.send('Debugger.pause');
  return async () => {
    await session.send('Debugger.disable');
  };
}

/** Opens another tab at the same address, without opening a group in it. */
export async function openBeside({ page }: Pick<ListMember, 'page'>): Promise<Page> {
  const beside = await page.context().newPage();
  await beside.goto(page.url());
  return beside;
}
