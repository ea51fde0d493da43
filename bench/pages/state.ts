/** The page of `bench/state.ts`. */
import { stateFigures } from '../state-commands.ts';

Object.assign(globalThis, { bench: stateFigures });
