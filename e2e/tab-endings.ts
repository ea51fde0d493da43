/** The ways in which a browser's primary tab can stop. Each function returns a function that restores the tab. */
import type { TabMember } from '../toolkit/playwright/index.ts';

type Tab = Pick<TabMember<never, never, never>, 'close' | 'crash' | 'reload' | 'freeze' | 'reopen'>;

export const tabEndings: Readonly<Record<string, (tab: Tab) => Promise<() => Promise<unknown>>>> = {
  'is closed': async (tab) => {
    await tab.close();
    return () => tab.reopen();
  },
  crashes: async (tab) => {
    await tab.crash();
    return () => tab.reopen();
  },
  // The reload is not awaited, so that the other tabs continue while it is in progress.
  'is loaded again': (tab) => {
    const loaded = tab.reload();
    return Promise.resolve(() => loaded);
  },
  'is frozen': async (tab) => {
    const fault = await tab.freeze();
    return () => fault.undo();
  },
};
