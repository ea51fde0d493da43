import { useEffect, useState } from 'react';
import { whyNoPhones } from '../shared/phone-access.ts';

/** Returns whether a phone can join with this link; null without a link, and until the first answer. */
export function usePhonesCanJoin(link: string | null): boolean | null {
  const [canJoin, setCanJoin] = useState<boolean | null>(null);
  useEffect(() => {
    if (link === null) return undefined;
    let isWanted = true;
    void whyNoPhones(link).then((reason) => {
      if (isWanted) setCanJoin(reason === null);
    });
    return () => {
      isWanted = false;
    };
  }, [link]);
  return canJoin;
}
