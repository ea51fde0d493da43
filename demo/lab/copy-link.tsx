/** A button that sets the page's URL and copies it. */
import { type ReactElement, useEffect, useState } from 'react';
import { Button } from 'react-aria-components';
import type { Player } from './player.ts';
import { expireRunLink, onceRunChanges } from './run-link.ts';

const copied = 'Copied';
/** The link also holds the time and the selection, which change without an action. */
const confirmedMs = 3000;

interface CopyLinkProps {
  readonly player: Player;
  readonly label: string;
  /** The end of the address, from its `#` on. */
  readonly address: () => Promise<string>;
}

export function CopyLink({ player, label, address }: CopyLinkProps): ReactElement {
  const [result, setResult] = useState<{ readonly text: string } | null>(null);
  useEffect(() => {
    if (result === null) return undefined;
    const reset = (): void => setResult(null);
    const timer = result.text === copied ? setTimeout(reset, confirmedMs) : undefined;
    const stop = onceRunChanges(player, reset);
    return () => {
      clearTimeout(timer);
      stop();
    };
  }, [player, result]);
  const copy = async (): Promise<void> => {
    const link = await address();
    expireRunLink(player);
    history.replaceState(null, '', link);
    try {
      await navigator.clipboard.writeText(location.href);
      setResult({ text: copied });
    } catch {
      setResult({ text: 'Copy it from the address bar' });
    }
  };
  return <Button onPress={() => void copy()}>{result?.text ?? label}</Button>;
}
