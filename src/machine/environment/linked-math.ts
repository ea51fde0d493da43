/**
 * Links the portable `Math` into a build. This module is a file of its own in the package, because
 * `vite/releases/lazy-math.ts` replaces it with one that exports a download instead.
 */
import type { PortableMath } from './approximated-math.ts';
import { portableMath } from './portable-math.ts';

export const linkedMath = portableMath as PortableMath | (() => Promise<PortableMath>);
