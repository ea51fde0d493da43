import adapter from '@sveltejs/adapter-node';
import { sveltekit } from '@sveltejs/kit/vite';
import { flotilla, releases } from 'flotilla/vite';
import { options } from './src/lib/server/options.ts';

export default {
  plugins: [
    releases('src/lib/auction.ts', { export: 'auction' }),
    sveltekit({ adapter: adapter() }),
    flotilla(options),
  ],
  build: { license: { fileName: 'licenses.txt' } }, // the notices that you must publish with the bundled packages
};
