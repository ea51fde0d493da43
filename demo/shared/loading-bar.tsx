/** The progress bar that the demos show while a group's state is loading. */
import type { Cause } from 'flotilla';
import type { ReactElement } from 'react';

/** Place it outside live regions, so that a screen reader does not announce every percent. */
export function LoadingBar({ cause }: { readonly cause: Cause | undefined }): ReactElement | null {
  if (cause?.kind !== 'loading') return null;
  const { progress } = cause;
  return (
    <span className="loading-bar">
      <progress aria-label="Loading the latest data" value={progress ?? undefined} />
      {progress !== null && <span aria-hidden> {Math.round(100 * progress)}%</span>}
    </span>
  );
}
