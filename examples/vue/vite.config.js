import vue from '@vitejs/plugin-vue';
import { releases } from 'flotilla/vite';

export default {
  plugins: [releases('films.ts', { export: 'films' }), vue()],
  build: { license: { fileName: 'licenses.txt' } }, // the notices that you must publish with the bundled packages
};
