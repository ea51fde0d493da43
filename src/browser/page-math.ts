/** Decides whether a page that was built without the portable `Math` downloads it, before a group opens. */
import { browserRequests } from '../browser-requests.ts';
import { notLoaded } from '../errors.ts';
import type { AnyMachine } from '../host/feature.ts';
import { exactMathKey } from '../machine/environment/approximated-math.ts';
import { loadedMath, loadMath, onMissingMath } from '../machine/environment/math-code.ts';
import { originStorage } from './web-storage.ts';

/** Stored once rules have reached a function that the build has overlooked, so that a reload ends their halt. */
const neededKey = 'flotilla.needs-math';

const rememberNeed = (): void => void originStorage.set(neededKey, 'true');

/** Returns true also if the browser could not have remembered it. */
function wasNeeded(): boolean {
  try {
    return (localStorage.getItem(neededKey) ?? originStorage.get(neededKey)) !== null;
  } catch {
    return true;
  }
}

/** @throws RaftError NOT_SUPPORTED if the download fails */
export async function loadMathFor(machine: Pick<AnyMachine, 'canBeStrict'>): Promise<void> {
  if (loadedMath() !== null || machine.canBeStrict !== true) return;
  if (Object.hasOwn(machine, Symbol.for(exactMathKey)) && !wasNeeded()) onMissingMath(rememberNeed);
  else await browserRequests.track('download', loadMath()).catch(notLoaded);
}
