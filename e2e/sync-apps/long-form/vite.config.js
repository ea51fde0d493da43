import vue from '@vitejs/plugin-vue';
import { flotilla, offline, releases } from 'flotilla/vite';

export default { plugins: [releases('src/rules.js'), vue(), offline(), flotilla({ url: '/signaling' })] };
