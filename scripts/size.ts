/**
 * The first step of `npm run check:size`: builds the bundled dependencies as the package ships them. `size-limit`
 * measures these files in place of the originals.
 */
import { bundleIdb } from './shared/idb.ts';
import { bundleMsgpack } from './shared/msgpack.ts';
import { bundleSimplePeer } from './shared/simple-peer.ts';

await bundleSimplePeer('dist/size', 'simple-peer.js');
await bundleMsgpack('dist/size', 'msgpack.js');
await bundleIdb('dist/size', 'idb.js');
