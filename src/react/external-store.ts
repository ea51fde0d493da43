/** The hooks that connect React to a store, with a clear error in React 17 and earlier, which lack them. */
import * as react from 'react';
import { RaftError } from '../errors.ts';

function refuse(): never {
  const problem = `react 18 or newer is required, but ${react.version} is installed: npm install react@latest`;
  throw new RaftError('NOT_SUPPORTED', problem);
}

export const useSyncExternalStore: typeof react.useSyncExternalStore =
  (react as Partial<typeof react>).useSyncExternalStore ?? refuse;

export const useInsertionEffect: typeof react.useInsertionEffect =
  (react as Partial<typeof react>).useInsertionEffect ?? refuse;
