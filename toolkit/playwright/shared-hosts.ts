/**
 * Warns if the members of one browser may share a sign-in. Each has its own origin, but the cookies and storage of any
 * other host, such as an identity provider, belong to all of them. Used by `cluster.ts`.
 */
import type { Page } from 'playwright';
import { beforeDeadline, pageTimeoutMs } from './deadline.ts';
import { reportedAs } from './reporting.ts';

export class SharedHosts {
  readonly #warn: (message: string) => void;
  /** The latest page of each member, by the member's own host name. */
  readonly #pages = new Map<string, Page>();
  /** For each other host, the host name of the first member that visited it. */
  readonly #firstVisitors = new Map<string, string>();

  constructor(warn: (message: string) => void) {
    this.#warn = warn;
  }

  /** Watches a new page of the member that has `origin`. */
  watch(origin: string, page: Page): void {
    const { hostname } = new URL(origin);
    this.#pages.set(hostname, page);
    this.#watchVisits(hostname, page);
  }

  /** A visited host may keep its session in `localStorage`. Frames do not count: their storage is partitioned. */
  #watchVisits(visitor: string, page: Page): void {
    const visited = (): void => {
      if (!/^https?:/.test(page.url())) return;
      const { hostname } = new URL(page.url());
      const first = this.#firstVisitors.get(hostname) ?? visitor;
      this.#firstVisitors.set(hostname, first);
      if (first !== visitor) this.#report(hostname);
    };
    visited();
    page.on('framenavigated', visited);
    page.on('popup', (popup) => this.#watchVisits(visitor, popup));
  }

  /** Finds the sessions that need no visit: those from a redirect, `fetch` or `page.request`. Never rejects. */
  async checkCookies(): Promise<void> {
    const page = [...this.#pages.values()].find((one) => one.context().browser()?.isConnected());
    if (page === undefined || this.#pages.size < 2) return;
    const reading = reportedAs(page, null, () => page.context().cookies());
    const cookies = await beforeDeadline(reading, pageTimeoutMs, () => []).catch(() => []);
    for (const { domain, partitionKey } of cookies) {
      if (partitionKey === undefined) this.#report(domain.replace(/^\./, ''));
    }
  }

  #report(host: string): void {
    if ([...this.#pages.keys()].some((own) => `.${host}`.endsWith(`.${own}`))) return;
    this.#warn(
      `the members share the cookies and storage of ${host}. If they sign in there, they can all become the same ` +
        "user. Pass `isolation: 'browser'` to `cluster` to give each its own",
    );
  }
}
