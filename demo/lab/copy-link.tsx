/** A button that sets the page's URL and copies it. */
import { type ReactElement, useState } from 'react';
import { Button } from 'react-aria-components';

interface CopyLinkProps {
  readonly label: string;
  /** The end of the address, from its `#` on. */
  readonly address: () => Promise<string>;
}

export function CopyLink({ label, address }: CopyLinkProps): ReactElement {
  const [state, setState] = useState(label);
  const copy = async (): Promise<void> => {
    history.replaceState(null, '', await address());
    try {
      await navigator.clipboard.writeText(location.href);
      setState('Copied');
    } catch {
      setState('Copy it from the address bar');
    }
  };
  return <Button onPress={() => void copy()}>{state}</Button>;
}
