import { svelte } from '@sveltejs/vite-plugin-svelte';
import { releases } from 'flotilla/vite';

export default {
  plugins: [releases('films.ts', { export: 'films' }), svelte()],
  build: { license: { fileName: 'licenses.txt' } }, // the notices that you must publish with the bundled packages
};
