/** What a page shows while its code and its board are of different versions, or after it has failed. */
import { RaftError } from 'flotilla';
import { useVersions } from 'flotilla/react';
import { Component, type ReactNode, useEffect } from 'react';
import { type BoardGroup, useGroup, usePending } from './group.ts';
import { unstoredTexts } from './local-value.ts';
import { type Update, useUpdate } from './use-update.ts';

/** Whether this page has anything that is not on disk: typed text, a change, or the whole board. */
const hasUnstoredData = (group?: BoardGroup) =>
  unstoredTexts().length > 0 ||
  group?.pending.some(({ isPersisted }) => !isPersisted) === true ||
  group?.status().durability === 'memory';

const notLoaded = 'A newer version has not loaded yet. This page keeps trying.';

/** Upgrades the board to this page's version, says whom that waits for, and offers a reload if another is waiting. */
export function UpdateNotice() {
  const group = useGroup();
  const { newer, pendingUpgrade, strandedCommands } = useVersions();

  // With access control only an owner may upgrade, and this user may become one.
  const needsOwner = Boolean(pendingUpgrade?.owners);
  useEffect(() => {
    const leaving = new AbortController();
    if (!needsOwner) group.upgrade({ timeoutMs: Infinity, signal: leaving.signal }).catch(() => undefined);
    return () => leaving.abort();
  }, [group, needsOwner]);

  return (
    <section className="update" aria-label="Update" aria-live="polite">
      {pendingUpgrade && <p>{pendingUpgrade.userMessage} Until then, the board keeps its earlier rules and limits.</p>}
      {(newer !== null || pendingUpgrade || strandedCommands > 0) && (
        <ReloadOffer key={newer} isBehind={newer !== null} />
      )}
    </section>
  );
}

const whileBehind: Partial<Record<Update, string>> = {
  none: 'Another page has a version that this site does not offer now. You can keep working.',
  unreachable: 'Another page has a newer version, but this page cannot reach the site to get it.',
};

function ReloadOffer({ isBehind }: { isBehind: boolean }) {
  const group = useGroup();
  // Unless this page is behind, the other build may be a rollback, which could not send this page's pending changes.
  const mayStrand = usePending().length > 0 && !isBehind;
  const { update, reload } = useUpdate(mayStrand ? 'never' : 'hidden', () => hasUnstoredData(group));
  const sentences: typeof whileBehind = {
    available: 'A newer version is available. Reload the page to get it.',
    'not-loaded': notLoaded,
    ...(isBehind && whileBehind),
  };
  if (!sentences[update]) return null;
  return (
    <div>
      <p>{sentences[update]}</p>
      {update !== 'none' && <button onClick={reload}>Reload</button>}
    </div>
  );
}

/** Whether only another deployment ends an error. A reload of the same code may end any other. */
export const needsOtherVersion = (error: unknown) =>
  error instanceof RaftError && ['UPGRADE_REQUIRED', 'MIGRATION_FAILED'].includes(error.code);

const whileHalted: Record<Update, string> = {
  checking: 'Looking for another version of the app…',
  available: 'A newer version is available. Reload the page to continue.',
  'not-loaded': notLoaded,
  none: 'This board needs a version of the app that this site does not offer now. Nothing is lost: this page will continue by itself after the next update.',
  unreachable: 'This board needs another version of the app, but the site cannot be reached. This page keeps trying.',
};

/** Stands in for a board that this page cannot show. The page reloads itself once the site has another build. */
export function Halted({ error, group }: { error: unknown; group?: BoardGroup | undefined }) {
  const { update, reload } = useUpdate('always', () => hasUnstoredData(group));
  const isOutdated = needsOtherVersion(error);
  const failure = error instanceof RaftError ? error.userMessage : 'Something went wrong on this page.';
  const mayHelp = !isOutdated || !['checking', 'none'].includes(update);
  const texts = unstoredTexts();
  return (
    <main className="message">
      <h1>Board</h1>
      <p role="status">{isOutdated ? whileHalted[update] : failure}</p>
      {texts.length > 0 && (
        <label>
          This browser could not store your unsaved text, so copy it now:
          <textarea readOnly value={texts.join('\n')} />
        </label>
      )}
      {mayHelp && <button onClick={reload}>Reload</button>}
    </main>
  );
}

/** Catches the errors of rendering, after which React would leave the page empty. */
export class ErrorBoundary extends Component<{ group?: BoardGroup; children: ReactNode }> {
  override state: { failure?: { error: unknown } } = {};

  static getDerivedStateFromError = (error: unknown) => ({ failure: { error } });

  override render() {
    const { failure } = this.state;
    return failure ? <Halted error={failure.error} group={this.props.group} /> : this.props.children;
  }
}
