/**
 * The first step of `npm run check:size`: writes the sources to `dist/size` for `size-limit` to measure, with the
 * bundled dependencies as the package ships them.
 */
import { cpSync, rmSync } from 'node:fs';
import { bundleCodecAndStorage, bundleSimplePeer } from './shared/bundled-dependencies.ts';

const output = 'dist/size';

rmSync(output, { recursive: true, force: true });
for (const path of ['src', 'signaling-server/protocol.ts', 'signaling-server/version.ts']) {
  cpSync(path, `${output}/${path}`, { recursive: true });
}
await bundleSimplePeer(output, 'simple-peer.js');
await bundleCodecAndStorage(output, 'ts');
