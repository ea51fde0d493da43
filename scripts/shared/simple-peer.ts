/**
 * Builds simple-peer for pages. Its own bundle is 28 kB gzipped, mostly Node's streams and buffers, of which links need
 * only the events. This plugin substitutes small replacements, and drops the code that links never run. Every page
 * build uses the plugin, and the package ships a prebuilt file.
 */
import type { Rolldown } from 'vite';
import { at, bundleDependency, type Edit, edited, withoutMethod, withPrivateMethods } from './trim-dependency.ts';

/** Replaces the modules that simple-peer requires. Browser errors have a read-only `code`, which cannot be assigned. */
const imports = `import { Duplex } from ${JSON.stringify(at('scripts/shared/peer-events.ts'))};
const errCode = (error, code) => Object.defineProperty(error, 'code', { value: code });`;

/** The methods of simple-peer that have no effect on a link, which uses simple-peer only for setup and teardown. */
const unusedMethods = [
  // Audio and video. `decodeSignalingMessage` does not pass on a peer's request for a transceiver.
  ...['addTransceiver', 'addStream', 'addTrack', 'replaceTrack', 'removeTrack', 'removeStream'],
  ...['_requestMissingTransceivers', '_onTrack'],
  // Writing to simple-peer's own data channel. Frames have their own channels.
  ...['send', '_write', '_onFinish', '_onInterval', '_onChannelBufferedAmountLow', 'bufferSize'],
  // The `connect` event and the addresses. A link is open when its own channels are.
  ...['_maybeReady', '_onChannelOpen', 'connected', 'getStats', 'address'],
  // Waiting for all ICE candidates. Links send each candidate at once (trickle ICE).
  '_startIceCompleteTimeout',
  '_debug',
];

/** The fields that only the unused methods and options read. */
const unusedFields = [
  ...['_id', 'streams', 'sdpTransform', 'trickle', 'allowHalfTrickle', 'iceCompleteTimeout', '_iceCompleteTimer'],
  ...['(?:remote|local)(?:Address|Family|Port)', '_connected', '_pcReady', '_channelReady', '_isReactNativeWebrtc'],
  ...['_sendersAwaitingStable', '_senderMap', '_remoteTracks', '_remoteStreams', '_chunk', '_cb', '_interval'],
  ...['readable', '_onFinishBound', '_channel\\.onopen', '_pc\\.ontrack'],
];

/** Returns an edit that removes the statement that starts with `start`, up to the line that closes its block. */
const withoutBlock = (start: string): Edit => [new RegExp(`^( +)${start}.*\\{$[^]*?^\\1\\}\\)?$`, 'gm'), ''];

/** Returns an edit that removes the lines that contain `pattern`. */
const withoutLines = (pattern: string): Edit => [new RegExp(`^.*(?:${pattern}).*$`, 'gm'), ''];

const edits: readonly Edit[] = [
  [/^ *this\._debug\((?:.*\)|\n[^]*?^ *\))$/gm, ''],
  ...unusedMethods.map((name) => withoutMethod(name, 2)),
  // An ES module needs none of a bundler's CommonJS helpers.
  withoutLines(' = require\\('),
  ['class Peer extends stream.Duplex', `${imports}\nclass Peer extends Duplex`],
  ['module.exports = Peer', 'export default Peer'],
  ['Buffer.from(data)', 'data'],
  // The other end ignores the label of the channel.
  ["randombytes(20).toString('hex')", "'unnamed'"],
  // The page checks for WebRTC before it loads this module.
  [/^ {4}this\._wrtc = [^]*?^ {4}\}$/gm, ''],
  [/\(this\._wrtc\.(\w+)\)|this\._wrtc\.(\w+)/g, '$1$2'],
  withoutLines('Peer\\.WEBRTC_SUPPORT'),
  // Links always pass `iceServers`.
  [/^ {2}iceServers: \[$[^]*?^ {2}\],$/gm, ''],
  ...[
    'if \\(this\\.streams\\)',
    'if \\(data\\.transceiverRequest',
    "if \\(typeof data === 'string'\\)",
    'if \\(typeof this\\._channel\\.bufferedAmountLowThreshold',
    "if \\(iceConnectionState === 'connected'",
    'this\\._(?:pc\\.ontrack|onFinishBound|channel\\.onopen|channel\\.onbufferedamountlow) = ',
    'this\\._sendersAwaitingStable\\.forEach',
  ].map(withoutBlock),
  withoutLines(`this\\.(?:${unusedFields.join('|')}) = `),
  withoutLines('this\\.(?:_onFinishBound|_interval|_readableState|_writableState|sdpTransform|allowHalfTrickle)\\b'),
  ['this._startIceCompleteTimeout()', ''],
  withoutLines('this\\._requestMissingTransceivers'),
  ['this.trickle', 'true'],
  ['_read () {}', ''],
  // Links negotiate once, with the default options, and listen to few of the events.
  [/^ {4}opts = Object\.assign\(\{$[^]*?^ {4}\}, opts\)$/gm, ''],
  withoutLines('this\\.(?:offer|answer)Options = '),
  [/this\.(?:offer|answer)Options/g, ''],
  [/this\.emit\('(?:iceStateChange|signalingStateChange|negotiated|_iceComplete)'.*\)/g, 'undefined'],
  withoutLines('const iceGatheringState'),
  withoutMethod('_onSignalingStateChange', 2),
  withoutBlock('this\\._pc\\.onsignalingstatechange = '),
  withoutBlock('if \\(data\\.renegotiate'),
  // Every handler ignores the events that arrive after `destroy`.
  withoutLines('this\\._(?:pc|channel)\\.on\\w+ = null'),
  // Links read only one of the error codes.
  [/errCode\((err|new Error\('[^']*'\)), 'ERR_(?!DATA_CHANNEL)\w+'\)/g, '$1'],
  // Links negotiate the id of the channel in advance.
  ['this.initiator || this.channelNegotiated', 'true'],
  withoutLines('this\\.channelNegotiated = '),
  withoutBlock('if \\(!event\\.channel\\)'),
  // After the edits above, nothing depends on these fields.
  withoutLines('this\\.(?:_queuedNegotiation|_iceComplete) = |this\\.channelName = this\\._channel\\.label'),
  [' && !this._iceComplete', ''],
  // Only the constructor starts a negotiation, so there is nothing to batch or to repeat.
  ...['_needsNegotiation', 'negotiate'].map((name) => withoutMethod(name, 2)),
  withoutLines('this\\._(?:isNegotiating|firstNegotiation|batchedNegotiation) = '),
  [
    'this._needsNegotiation()',
    'queueMicrotask(() => { if (opts.initiator && !this.destroying) setTimeout(() => this._createOffer(), 0) })',
  ],
  [' && !data.renegotiate && !data.transceiverRequest', ''],
  // Links pass all three options, and only the constructor reads them.
  [/^ {4}this\.channelName = [^]*?: null$|^ {4}this\.(?:initiator|channelConfig) = .*$/gm, ''],
  ['this.channelName, this.channelConfig', "opts.initiator ? 'unnamed' : null, opts.channelConfig"],
  withoutLines('Peer\\.channelConfig = '),
  // Only the stream passes a callback.
  withoutMethod('destroy', 2),
  ['_destroy (err, cb)', 'destroy (err)'],
  withoutLines('^ +cb\\(\\)'),
  // Any message on simple-peer's own channel is an error, whatever its content.
  withoutLines('data instanceof ArrayBuffer'),
];

export const smallSimplePeer: Rolldown.Plugin = {
  name: 'small-simple-peer',
  transform: {
    filter: { id: /\/simple-peer\/index\.js(?:\?|$)/ },
    handler: (source) => ({ code: withPrivateMethods(edited(source, edits), /^_/, 2), map: null }),
  },
};

export const bundleSimplePeer = (outDir: string, fileName: string): Promise<void> =>
  bundleDependency(
    {
      name: 'simple-peer',
      notice: 'MIT License, (c) Feross Aboukhadijeh',
      entry: 'index.js',
      plugins: [smallSimplePeer],
    },
    outDir,
    fileName,
  );
