// The same application in a Worker, with one Durable Object for each auction.
import { edgeServer } from 'flotilla/edge';
import { server as sveltekit } from './.svelte-kit/output/server/server.js';
import { auction } from './releases/index.ts';
import { options } from './src/lib/server/options.ts';

const flotilla = edgeServer({ ...options, machines: () => auction });

export const { GroupObject } = flotilla;
export default {
  async fetch(request, env) {
    if (new URL(request.url).pathname.startsWith(`${options.url}/`)) return flotilla.fetch(request, env);
    await sveltekit.init({ env });
    return sveltekit.respond(request, { platform: { flotilla: flotilla.backend(env, request) } });
  },
};
