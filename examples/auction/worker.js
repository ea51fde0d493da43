// The same application in a Worker, with one Durable Object for each auction.
import { edgeServer } from 'flotilla/edge';
import { Server } from './.svelte-kit/output/server/index.js';
import { manifest } from './.svelte-kit/output/server/manifest.js';
import { auction } from './releases/index.ts';
import { options } from './src/lib/server/options.ts';

const flotilla = edgeServer({ ...options, machines: () => auction });
const sveltekit = new Server(manifest);

export const { GroupObject } = flotilla;
export default {
  async fetch(request, env) {
    if (new URL(request.url).pathname.startsWith(`${options.url}/`)) return flotilla.fetch(request, env);
    await sveltekit.init({ env });
    return sveltekit.respond(request, { platform: { flotilla: flotilla.backend(env, request) } });
  },
};
