/** Starts the downloads of an opening call all at once. Otherwise each would wait for the step that precedes it. */
import { needsAccessControl } from '../features/feature-set.ts';
import { pageCode } from '../features/page-features.ts';
import type { AnyMachine } from '../host/feature.ts';
import type { OpeningOptions } from '../host/opening-options.ts';
import { serverKeyOf } from '../identity/invite.ts';
import type { BrowserHostOptions } from './browser-host.ts';
import { loadMathFor } from './page-math.ts';

export interface PreloadOptions
  extends
    Pick<OpeningOptions<unknown>, 'compression' | 'history' | 'logger'>,
    Partial<Pick<BrowserHostOptions, 'webrtc'>> {
  readonly server?: string;
  readonly machine: Pick<AnyMachine, 'name' | 'hasPeople' | 'canBeStrict'>;
}

/**
 * Requests the chunks that a call's options imply. Ignores failures: the code that needs a chunk imports it again.
 * @param signaling the address in the call's options or invite; null if there is none
 */
export function preload(
  { machine, compression, history, logger, webrtc, server }: PreloadOptions,
  signaling: string | null,
): void {
  const usesSimplePeer = signaling !== null && webrtc !== 'bare' && typeof RTCPeerConnection !== 'undefined';
  const downloads: Promise<unknown>[] = [import('./page-links.ts'), loadMathFor(machine)];
  if (needsAccessControl(machine)) downloads.push(pageCode.accessControl());
  if (server !== undefined || serverKeyOf(signaling) !== null) downloads.push(pageCode.server());
  if (compression === true) downloads.push(pageCode.compression());
  if (history === true) downloads.push(pageCode.history());
  if (logger) downloads.push(pageCode.logging());
  if (usesSimplePeer) downloads.push(import('../transport/webrtc/simple-peer-connection.ts'));
  void Promise.allSettled(downloads);
}
