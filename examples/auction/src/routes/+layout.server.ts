import { userOf } from '../lib/server/options.ts';

export const load = ({ request }) => ({ user: userOf(request) });
