/** The application's `authorize`. A token is its user's id, and a visitor without one is a guest. */
import { notNow } from '../../src/server/namespaces/not-now.ts';
import { acknowledgeInServer } from './backend-requests.ts';
import { LinkWatch } from './link-watch.ts';
import type { Stage } from './stage.ts';

const userOf = ({ headers }: Request): string | undefined => headers.get('authorization')?.replace('Bearer ', '');

export function installAuthorize(stage: Stage): void {
  const { server, sites, report } = stage;
  const [site] = sites;
  const accounts = site?.accounts ?? null;
  if (site === undefined || accounts === null) return;
  const links = new LinkWatch(stage.scheduler, report);
  server.accounts = {
    links,
    authorize(request) {
      if (stage.authorizeOutage === 'timeout') return new Promise(() => undefined);
      if (stage.authorizeOutage === 'not now') return notNow;
      const user = userOf(request);
      if (user === undefined) return true;
      if (accounts.refused.has(user)) return false;
      const { afterMs, until } = accounts.expiry;
      const authorizedUntil = stage.scheduler.now < until ? Date.now() + afterMs : undefined;
      const account = { user, role: accounts.authorizedRole(user), authorizedUntil };
      if (request.url.includes('/join')) links.signingIn(account);
      return account;
    },
    succeeded(request, askedAt) {
      const user = userOf(request);
      if (user === undefined) return;
      report.tell(`the server has signed in ${user}`);
      report.count('sign-in');
      links.signedIn(user, askedAt);
      if (accounts.signedIn(user, askedAt, acknowledgeInServer(stage, site))) report.count('role set by authorize');
    },
  };
}
