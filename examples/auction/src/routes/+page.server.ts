import { error, redirect } from '@sveltejs/kit';
import { getServer } from 'flotilla/server';
import { auction } from '../lib/auction.ts';
import { userOf } from '../lib/server/options.ts';

export const actions = {
  async signIn({ request, cookies, url }) {
    const form = await request.formData();
    cookies.set('user', String(form.get('user')), { path: '/', secure: url.protocol === 'https:' });
    redirect(303, `/${encodeURIComponent(String(form.get('id')))}`);
  },
  async start({ request, platform }) {
    if (userOf(request) === null) error(401, 'Sign in first.');
    const form = await request.formData();
    const name = crypto.randomUUID();
    const flotilla = platform?.flotilla ?? getServer();
    const group = await flotilla.open({ name, machine: auction });
    await group
      .propose({ op: 'start', item: String(form.get('item')), seconds: Number(form.get('seconds')) })
      .finally(() => group.close());
    redirect(303, `/${name}`);
  },
};
