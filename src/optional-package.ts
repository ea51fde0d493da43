/** Loads packages that only some applications install, when they are first needed. */
import { RaftError } from './errors.ts';

/** @throws RaftError NOT_SUPPORTED that says what to install */
export async function optionalPackage<Module>(name: string, load: () => Promise<Module>): Promise<Module> {
  try {
    return await load();
  } catch (cause) {
    throw new RaftError('NOT_SUPPORTED', `the optional package ${name} is required: npm install ${name}`, { cause });
  }
}

/**
 * Names all missing packages at once.
 * @param who needs them, in words
 * @throws RaftError NOT_SUPPORTED
 */
export async function needPackages(
  who: string,
  packages: Readonly<Record<string, () => Promise<unknown>>>,
): Promise<void> {
  const missing: string[] = [];
  for (const [name, load] of Object.entries(packages)) await load().catch(() => missing.push(name));
  if (missing.length === 0) return;
  throw new RaftError(
    'NOT_SUPPORTED',
    `${who} requires packages that are not installed: npm install ${missing.join(' ')}`,
  );
}
