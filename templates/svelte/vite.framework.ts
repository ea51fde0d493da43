/** The framework's plugin, for vite.config.ts. */
export { svelte as framework } from '@sveltejs/vite-plugin-svelte';
