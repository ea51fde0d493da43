/**
 * Opens the hosts of a backend. They have the host key of a namespace and store nothing on disk. Their features omit
 * the registration with the server, which would be an HTTP request to the public URL.
 */
import { scoped } from '../../clock.ts';
import { featuresWith } from '../../features/feature-set.ts';
import { optionalCode } from '../../features/index.ts';
import { trackServerWatermark } from '../../features/server-client/server-watermark.ts';
import { toBase64Url } from '../../encoding/base64url.ts';
import type { FeatureContext, Features } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import { Host } from '../../host/host.ts';
import type { Platform } from '../../host/platform.ts';
import { randomBytes } from '../../identity/crypto.ts';
import { hostSigner, makeIdentity } from '../../identity/host-keys.ts';
import { Mesh } from '../../transport/mesh/mesh.ts';
import type { WebSocketFactory } from '../../transport/signaling/signaling-client.ts';
import { socketConnect } from '../../transport/socket/socket-connection.ts';

export interface BackendHostInit extends Pick<Platform, 'database' | 'shared' | 'clock' | 'isGuest'> {
  /** Opens a socket to the owner of the namespace. */
  readonly connect: WebSocketFactory;
  /** Creates a further feature of the host's group. */
  readonly feature?: ((context: FeatureContext) => GroupFeature) | undefined;
}

function backendFeatures(feature: BackendHostInit['feature']): Features {
  const serverFeatures = (context: FeatureContext): GroupFeature[] => [
    trackServerWatermark(context),
    { status: () => ({ server: { isHosted: true, problem: null } }) },
    ...(feature ? [feature(context)] : []),
  ];
  return featuresWith({ ...optionalCode, server: () => Promise.resolve({ serverFeatures }) });
}

const runBytes = 8;

export async function openBackendHost({ connect, feature, clock: outer, ...platform }: BackendHostInit): Promise<Host> {
  const owner = await hostSigner(platform.database);
  const identity = await hostSigner(await makeIdentity());
  const clock = scoped(outer);
  const links = { openWebSocket: connect, connect: socketConnect({ open: connect }), configuration: {} };
  const run = toBase64Url(randomBytes(runBytes));
  return new Host({
    ...platform,
    clock,
    features: backendFeatures(feature),
    connector: (received) => new Mesh(received, { ...links, owner, identity, run, clock }),
    fillRandom: (bytes) => bytes.set(randomBytes(bytes.byteLength)),
    idle: () => undefined,
    release: () => clock.close(),
  });
}
