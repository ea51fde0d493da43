/**
 * Invariant 2 at the server's links: no command reaches the server's member over a link with another user than its
 * device has, or with a higher role from `authorize` than that link or a later request has got.
 */
import { tableAtLogEndOf, tableOf } from '../../src/features/access-control/member/access-policy.ts';
import type { AccessTable } from '../../src/features/access-control/table/access-table.ts';
import type { FeatureContext } from '../../src/host/feature-context.ts';
import { type HostId, hostOf } from '../../src/ids.ts';
import type { AuthorizedAccount } from '../../src/server/hosting/connections/page-connections.ts';
import type { NamespaceServer } from '../../src/server/namespaces/namespace-server.ts';
import type { Propose } from '../../src/transport/messages.ts';
import { type ModelRole, ranks } from './model/rights.ts';
import type { Report } from './report.ts';
import type { Scheduler } from '../../toolkit/world/scheduler.ts';

interface Answer {
  readonly account: AuthorizedAccount | null;
  readonly at: number;
}

export class LinkWatch {
  readonly #scheduler: Scheduler;
  readonly #report: Report;
  /** The answers for sign-in requests, each with the time of its success. Until then, it can take effect. */
  readonly #signIns: (Answer & { doneAt: number })[] = [];
  /** By the name of the signaling connection. */
  readonly #connections = new Map<string | undefined, Answer>();
  readonly #watched = new WeakSet<FeatureContext>();

  constructor(scheduler: Scheduler, report: Report) {
    this.#scheduler = scheduler;
    this.#report = report;
  }

  signingIn(account: AuthorizedAccount): void {
    this.#signIns.push({ account, at: this.#scheduler.now, doneAt: Infinity });
  }

  signedIn(user: string, askedAt: number): void {
    for (const signIn of this.#signIns) {
      if (signIn.account?.user === user && signIn.at === askedAt) signIn.doneAt = this.#scheduler.now;
    }
  }

  connected(name: string, account: AuthorizedAccount | null): void {
    this.#connections.set(name, { account, at: this.#scheduler.now });
  }

  /** Records the name that a connection has got after a hibernation. */
  renamed(first: string, name: string): void {
    const answer = this.#connections.get(first);
    if (answer !== undefined) this.#connections.set(name, answer);
  }

  /** Adds the check to the loaded groups of a namespace. As their last feature, it sees only accepted messages. */
  watch({ core }: NamespaceServer): void {
    for (const { id } of core.groups) {
      const context = core.deps.groups.loaded(id)?.recovery.context;
      if (context === undefined || this.#watched.has(context)) continue;
      this.#watched.add(context);
      context.features.push({
        acceptMessage: (message) => {
          if (message.kind === 'Propose') this.#check(context, message);
          return true;
        },
      });
    }
  }

  #check({ replicas }: FeatureContext, { from }: Propose): void {
    const { member, connections } = replicas.networked;
    if (member.role !== 'leader') return;
    const answer = this.#connections.get(connections.links.newestTo(from)?.link.signalingName);
    const fault = this.#faultOf(tableOf(member), hostOf(from), answer);
    if (answer?.account) this.#report.count('command on a bound link');
    // The command is appended behind any sign-in that is not applied yet.
    if (fault === null || this.#faultOf(tableAtLogEndOf(member), hostOf(from), answer) === null) return;
    this.#report.fail('rights', `the server accepts a command of ${fault}`);
  }

  #faultOf(table: AccessTable | null, device: HostId, answer: Answer | undefined): string | null {
    const user = table?.accountOf(device) ?? null;
    if (user === null) return null;
    if (answer?.account?.user !== user) return `${user} over a link of ${answer?.account?.user ?? 'nobody'}`;
    const role = table?.account(user)?.authorizedRole as ModelRole;
    const since = [
      ...this.#signIns.filter(({ doneAt }) => doneAt >= answer.at),
      ...[...this.#connections.values()].filter(({ at }) => at >= answer.at),
    ];
    const isGranted = since.some(
      ({ account }) => account?.user === user && ranks[account.role as ModelRole] >= ranks[role],
    );
    return isGranted ? null : `${user} as ${role} over a link with the role ${answer.account.role}`;
  }
}
