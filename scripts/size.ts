/**
 * The first step of `npm run check:size`: builds simple-peer as the package ships it, for `size-limit` to measure.
 */
import { bundleSimplePeer } from './shared/simple-peer.ts';

await bundleSimplePeer('dist/size', 'simple-peer.js');
