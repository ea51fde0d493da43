/** A Flotilla server in a Cloudflare Worker. Each name has a Durable Object, at the address `/g/NAME`. */
import { edgeServer } from 'flotilla/edge';

// Anyone can connect. Before you deploy, pass `authorize` to admit only your own users.
const flotilla = edgeServer();

export const { GroupObject } = flotilla;
export default { fetch: flotilla.fetch };
