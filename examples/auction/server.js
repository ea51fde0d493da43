// The production server in Node.
import { createServer } from 'flotilla/server';
import { auction } from './releases/index.ts';
import { options } from './src/lib/server/options.ts';

process.env.ORIGIN ??= `http://localhost:${process.env.PORT ?? 3000}`;
const url = process.env.ORIGIN + options.url;
const flotilla = await createServer({ ...options, url, machines: () => auction });
const { server } = await import('./build/index.js');
flotilla.attach(server);
process.on('sveltekit:shutdown', () => flotilla.close());
