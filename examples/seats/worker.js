import { signalingWorker } from 'flotilla/signaling-worker';

const signaling = signalingWorker();

export const { SignalingObject } = signaling;
export default { fetch: signaling.fetch };
