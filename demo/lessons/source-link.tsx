/** The source of a lesson or a task, as a link if it has an address. */
import type { ReactElement } from 'react';
import { sourceAddress } from './source-address.ts';

export function SourceLink({ source }: { readonly source: string }): ReactElement {
  const address = sourceAddress(source);
  if (address === null) return <span>{source}</span>;
  return (
    <a className="source-link" href={address} target="_blank" rel="noreferrer">
      {source}
    </a>
  );
}
