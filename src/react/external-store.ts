/** React's `useSyncExternalStore`, with a clear error in React 17 and earlier, which lack it. */
import * as react from 'react';
import { RaftError } from '../errors.ts';

function refuse(): never {
  const problem = `react 18 or newer is required, but ${react.version} is installed: npm install react@latest`;
  throw new RaftError('NOT_SUPPORTED', problem);
}

export const useSyncExternalStore: typeof react.useSyncExternalStore =
  (react as Partial<typeof react>).useSyncExternalStore ?? refuse;
