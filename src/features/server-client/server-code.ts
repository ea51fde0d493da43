/** The entry point of the chunk that a page downloads to open a group or a room at a server. */
export { openByAccount } from './account-room.ts';
export { serverFeatures } from './server-features.ts';
