/** The list in Svelte. */
import { mount, unmount } from 'svelte';
import App from './App.svelte';
import type { View } from './view.ts';

export const svelte: View = (target, list) => {
  const app = mount(App, { target, props: { ...list } });
  return () => void unmount(app);
};
