/** One group as the workload sees it: its pages, and the model of what its users may expect. */
import type { GroupId } from '../../src/ids.ts';
import type { Machine, Version } from './application.ts';
import type { Browser } from './browser.ts';
import { Accounts } from './model/accounts.ts';
import { type Acknowledgement, Ledger, type Write } from './model/ledger.ts';
import { Losses } from './model/losses.ts';
import { MirrorTable } from './model/mirror-table.ts';
import { highest, type Link, type ModelRole, Rights } from './model/rights.ts';
import type { GroupPlan } from './plan.ts';
import type { Report } from './report.ts';

export interface Visitor {
  /** The link that it opened last, and that a reload opens again; null for the founder of a group without a room. */
  link: Link | null;
  /** Null unless it is known to be in the group. */
  admission: Acknowledgement | null;
  /** Whether a removal may have taken effect. */
  mayBeRemoved: boolean;
  /** Whether an owner has tried to take or to give its right to write. */
  mayHaveOtherAccess?: true;
  /** The last write that a member in this browser acknowledged before it was closed cleanly. */
  closedAfter?: Write;
}

export class Site {
  readonly plan: GroupPlan;
  readonly name: string;
  readonly ledger: Ledger;
  readonly losses: Losses;
  readonly rights: Rights = new Rights();
  readonly accounts: Accounts | null;
  readonly visitors: Map<Browser, Visitor> = new Map();
  /** The ids of the recoveries that `losses` has judged. */
  readonly recoveries: Set<string> = new Set();
  id: GroupId | null = null;
  /** What a page loads now. */
  deployed: Version = 1;
  /** Null unless the upgrade to version 2 was acknowledged. */
  upgrade: Acknowledgement | null = null;
  /** Whether the group may have been recovered without the upgrade, which both generations can then make. */
  mayUpgradeTwice = false;
  /** The backend's machine for each deployed version. A real backend also defines it only once. */
  readonly backendMachines: Partial<Record<Version, Machine>> = {};
  /** A link that certainly admits a new editor, unless a rollback has dropped it. */
  entrance: { readonly link: Link; readonly made: Acknowledgement } | null = null;
  /** When a page first saw that the server keeps the group; null while the server need not have it. */
  kept: Acknowledgement | null = null;
  /** Whether the server must accept writes without any of the browsers that it has seen. */
  isIndependent = false;
  /** When the server last led the group for a page. */
  visitedAt = 0;
  /** Whether a change of roles or invites is in flight. They are made one at a time. */
  isManaging = false;
  /** The removals and role changes whose outcome is unknown. An outbox may deliver them when their browser returns. */
  readonly unsettledChanges: Set<{ readonly author: Browser }> = new Set();
  /** Whether a removal, a lower role or a revocation may have ended the invite behind the room's name. */
  mayBeClosedByName = false;
  /** Of the files that were proposed. */
  bytes = 0;
  /** Whether a tab has run another `apply`, after which any tab may report DIVERGED. */
  hasChangedReducer = false;
  /** Where the backend copies the change feed to; null if it reads none. */
  readonly table: MirrorTable | null;
  /** Until when the application's database commits no write to the table. */
  tableStalledUntil = 0;
  /** Until when the query for the table's cursor waits. */
  cursorLockedUntil = 0;
  /** Whether a browser has led the group since the feed's first change, so that the server may have missed entries. */
  wasLedByBrowser = false;
  /** The backend's requests in flight that open the group without its id. */
  opensByName = 0;
  /** Whether the operator has asked for a rollback whose generation the server has not led yet. */
  isRollbackIntended = false;
  /** Whether that command still runs. */
  isRestoring = false;
  /** Whether a voter's store may be gone or rolled back, after which the server's log can ask for `--recover`. */
  mayNeedOperator = false;
  /** Whether a browser has lost its storage, which may have had the last copy outside the server. */
  hasLostBrowser = false;
  /** Whether the server must never hand the group to a page, from its first machine version on. */
  readonly staysWithServer: boolean;
  /** Whether a browser has forced a recovery that the server's backup folder may not have yet. */
  hasUnseenRecovery = false;
  /** Whether the server is down, and a browser is about to force a recovery. */
  isRecoveryImminent = false;

  constructor(plan: GroupPlan, report: Report, staysWithServer = false) {
    this.staysWithServer = staysWithServer;
    this.plan = plan;
    this.name = plan.name;
    this.ledger = new Ledger(plan.name, report);
    this.losses = new Losses(plan.name, report);
    this.accounts = plan.hasAccounts ? new Accounts() : null;
    this.table = plan.hasFeed ? new MirrorTable(plan.name, report) : null;
  }

  /** The link that stands for `openRoom`, if pages can call that. */
  get nameLink(): Link | null {
    return this.rights.links.find(({ text }) => text === null) ?? null;
  }

  /** Whether a browser that came by name may have lost its right to write. */
  get mayRejectWriters(): boolean {
    return this.mayBeClosedByName || this.accounts?.hasRestrictions === true;
  }

  /** Whether a page may be the leader, or have been: after a handover, or after a loss of the server's copy. */
  get mayPageLead(): boolean {
    return !this.staysWithServer || this.ledger.rollbacks > 0;
  }

  /** The highest role that a browser can have had since `asOf`, as a guest or as any of its users. */
  ceilingOf({ name, users }: Browser, asOf: number): ModelRole {
    const ofUsers = users.map((user) => this.accounts?.ceiling(user, asOf) ?? 'none');
    return highest([this.rights.ceiling(name, asOf), ...ofUsers]);
  }

  /**
   * The group continues from what the server had stored at some time.
   * @param survives selects the changes of roles and invites that must remain nevertheless
   */
  rollBack(dataTime: number, survives: (change: Acknowledgement) => boolean): void {
    this.ledger.rollBack(dataTime);
    this.rights.rollBack(survives);
    this.accounts?.rollBack(survives);
    const admissions = [...this.visitors.values()].map(({ admission }) => admission);
    for (const each of [this.upgrade, this.entrance?.made ?? null, ...admissions]) {
      if (each !== null && (each.storedAt ?? Infinity) > dataTime) each.mayBeLost = true;
    }
    this.mayUpgradeTwice ||= this.upgrade?.mayBeLost !== false;
  }

  /** A clock is wrong. While its computer leads, an invite may expire early or late. */
  distrustClocks(): void {
    this.rights.areClocksTrusted = false;
    if (this.entrance !== null && this.entrance.link.until < Infinity) this.entrance = null;
  }

  /** `--forget-after` may have deleted the group, apart from its rights. */
  expire(): void {
    this.rollBack(-1, ({ storedAt }) => storedAt !== null);
    this.#dependOnBrowsers();
  }

  /** The operator deletes the group. Its last backup has what the server has stored. */
  delete(now: number): void {
    this.rollBack(now, ({ storedAt }) => storedAt !== null);
    this.#dependOnBrowsers();
  }

  /** Only the backup folder remains, with at least what the server had stored at that time. */
  loseDisk(backedUpUntil: number): void {
    const isBackedUp = ({ storedAt, isCopied }: Acknowledgement): boolean =>
      isCopied || (storedAt ?? Infinity) <= backedUpUntil;
    this.rollBack(backedUpUntil, isBackedUp);
    if (this.kept === null || !isBackedUp(this.kept)) this.#dependOnBrowsers();
  }

  /** The server's store returns to a copy from that time. The backup folder still has the later changes of rights. */
  rollStoreBack(copiedAt: number): void {
    this.rollBack(copiedAt, ({ storedAt, isCopied }) => isCopied || (storedAt ?? Infinity) <= copiedAt);
    this.isIndependent = false;
    this.mayNeedOperator = true;
  }

  /** The group continues with the data and the rights that one browser has. */
  recoverInBrowser(): void {
    this.rollBack(-1, () => false);
    this.hasUnseenRecovery = true;
    this.isIndependent = false;
  }

  loseBrowser(browser: Browser): void {
    this.visitors.delete(browser);
    this.losses.forget(browser.name);
    this.hasLostBrowser = true;
    this.mayNeedOperator ||= (this.mayPageLead && !this.isIndependent) || this.ledger.needsMarker;
  }

  #dependOnBrowsers(): void {
    this.kept = null;
    this.isIndependent = false;
  }
}
