import type { JoinRoomConfig } from 'trystero';

/** Choose your own `appId`. Without further settings, Trystero uses public relays and STUN servers: see README.md. */
export const config: JoinRoomConfig = { appId: 'flotilla-guest-book' };
