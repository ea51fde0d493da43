import { fastStart, offline, releases } from 'flotilla/vite';

export default { plugins: [releases('src/rules.js'), fastStart(), offline({ skipUnused: true })] };
