/** The types of the single-file components in this folder. */
declare module '*/App.svelte' {
  import type { Component } from 'svelte';

  const component: Component;
  export default component;
}

declare module '*/App.vue' {
  import type { Component } from 'vue';

  const component: Component;
  export default component;
}
