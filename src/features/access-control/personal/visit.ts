/**
 * Opens a personal link in a browser that the group may not list. A visit is a second host, in memory, under the link's
 * key. It runs as a secondary tab without a primary, so it never becomes a member, and the application never gets it.
 * This is the entry point of a lazily loaded chunk.
 */
import { RaftError } from '../../../errors.ts';
import { aborted, throwIfAborted } from '../../../group/calls.ts';
import { describeCause } from '../../../group/cause-sentences.ts';
import type { Cause } from '../../../group/cause.ts';
import { whyWaiting } from '../../../group/status.ts';
import type { FeatureContext, VisitRequest } from '../../../host/feature-context.ts';
import { identityIn, platformAs } from '../../../host/group-identity.ts';
import { GroupOpener } from '../../../host/group-opener.ts';
import { OpenGroups } from '../../../host/open-groups.ts';
import { closedError, type Platform, randomOf, type StoreLocks, unsharedLock } from '../../../host/platform.ts';
import { notifyOnChange } from '../../../host/public-api.ts';
import { hostSigner, makeIdentity } from '../../../identity/host-keys.ts';
import type { DecodedInvite } from '../../../identity/invite.ts';
import { personalIdentity } from '../../../identity/personal-key.ts';
import { noKeys } from '../../../identity/stored-keys.ts';
import { SerialQueue } from '../../../queue.ts';
import { MemoryDatabase } from '../../../storage/memory.ts';
import { newInviteKey } from '../keys/invite-key.ts';
import { endedLinkError } from './ended-link.ts';
import { LinkQuestions } from './link-questions.ts';
import { VisitingBrowser } from './visiting-browser.ts';
import { Visitor, type VisitParts } from './visitor.ts';

type FindParts = (context: FeatureContext) => VisitParts | undefined;

/** Leaves out everything through which a host reaches the browser's storage. */
async function visitPlatform({ host, invite, personalKey }: VisitRequest): Promise<Platform> {
  const { clock, fillRandom, fetch, connector } = host.groups.platform;
  const person = await personalIdentity(invite.group, personalKey);
  const database = new MemoryDatabase(person);
  // Several browsers may open one link at once, so each connects under a key of its own, as tabs do.
  const keys = { owner: await hostSigner(person), identity: await hostSigner(await makeIdentity()) };
  const locks: StoreLocks = {
    take: (store) => Promise.resolve(store === invite.group ? null : unsharedLock),
    waitFor: () => new Promise(() => undefined),
    preempt: () => undefined,
  };
  return {
    clock,
    fillRandom,
    fetch,
    database,
    shared: { database, durability: 'memory', locks },
    connector: (received) => connector(received, keys),
    isVisit: true,
  };
}

/** How long a member that has greeted the visit may take to connect. A failing connection has its own cause by then. */
const admissionMs = 12_000;
const recheckMs = 1000;

const unknownLink: Cause = { kind: 'no-members-online', isLocalOnly: false, needsQuorum: true, isUnknownLink: true };

/**
 * Returns the function that ends the reports. A member without a quorum neither admits nor denies a link that its table
 * lacks (P13). It only greets the visit, and no event tells that it then stays silent.
 */
function reportWaiting({ group, attachment, platform }: FeatureContext, { waiting }: VisitRequest['call']): () => void {
  if (waiting === undefined) return () => undefined;
  const { clock } = platform;
  const notify = notifyOnChange(waiting);
  let ignoredSince: number | null = null;
  const report = (): void => {
    const [why, cause] = whyWaiting(group.status());
    const lacksPeer = cause.kind === 'no-members-online' || (cause.kind === 'connecting' && cause.to === 'peers');
    const isIgnored = lacksPeer && why.present === 1 && attachment.hasUnlinkedPeer?.() === true;
    ignoredSince = isIgnored ? (ignoredSince ?? clock.now()) : null;
    if (ignoredSince === null || clock.now() - ignoredSince < admissionMs) notify(why, cause);
    else notify({ ...why, reason: describeCause(unknownLink, 0) }, unknownLink);
  };
  report();
  const stops = [group.control.observables.status.on(report), clock.every(recheckMs, report)];
  return () => {
    for (const stop of stops) stop();
  };
}

async function visitOnce(init: VisitRequest, questions: LinkQuestions, findParts: FindParts): Promise<void> {
  const { host, request, invite, call } = init;
  const { signal } = call;
  const platform = await visitPlatform(init);
  const own = platformAs(host.groups.platform, await identityIn(host.groups.platform.database, invite.group));
  throwIfAborted(signal);
  if (host.groups.isClosed) throw closedError();
  const changing = new SerialQueue();
  const owner = { open: () => Promise.reject(closedError()), released: () => undefined };
  const groups = new OpenGroups(platform, host.groups.features, changing, owner);
  const end = (reason: RaftError): void => {
    if (!groups.isClosed) groups.close(reason);
  };
  const abort = (): void => signal && end(aborted(signal, 'unknown'));
  const endTask = host.addTask({ place: invite, pause: () => groups.pause(), resume: () => groups.resume(), end });
  signal?.addEventListener('abort', abort);
  try {
    const options = { ...request.options, outbox: false, history: false, presence: undefined, logger: undefined };
    const opener = new GroupOpener(platform, groups, changing);
    const group = await opener.join({ ...request, options }, invite, { keys: noKeys });
    const context = groups.get(group.id);
    const parts = context && findParts(context);
    if (!context || !parts) throw group.control.replica().member.stopped ?? closedError();
    host.opener.checkReach(request, context.record.signaling);
    // A secondary tab stores no record, but its features expect one.
    await platform.database.addGroup(context.record);
    const stopReporting = reportWaiting(context, call);
    await new Visitor({ context, ...parts, browser: new VisitingBrowser(init, own), questions })
      .run()
      .finally(stopReporting);
  } finally {
    signal?.removeEventListener('abort', abort);
    end(closedError());
    endTask();
  }
}

/** See `Features.visit`. */
export async function visit(init: VisitRequest, findParts: FindParts): Promise<DecodedInvite> {
  const { host, request, invite, call } = init;
  const { platform } = host.groups;
  if (request.machine.hasPeople === undefined) {
    throw new RaftError('INVALID_INVITE', 'a personal link needs a machine that defines `may`: use an ordinary invite');
  }
  const questions = new LinkQuestions(call.confirmLink ?? platform.confirmLink);
  for (;;) {
    try {
      await visitOnce(init, questions, findParts);
      break;
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      if (error.code === 'INVITE_ENDED' || error.code === 'REMOVED') throw endedLinkError(error);
      if (error.code !== 'RECOVERED') throw error;
    }
  }
  const keys = (await platform.database.group(invite.group))?.keys;
  // The browser is admitted by its own key. This one admits nobody, and only makes it store a member that has roles.
  return keys === undefined || keys.isOut === true ? { ...invite, key: newInviteKey(randomOf(platform)) } : invite;
}
