/** Lazy loading of optional dependencies, which only some applications install. */
import { RaftError } from './errors.ts';

/**
 * Imports an optional dependency by calling `load`.
 * @throws RaftError NOT_SUPPORTED, with the install command, if the import fails
 */
export async function optionalPackage<Module>(name: string, load: () => Promise<Module>): Promise<Module> {
  try {
    return await load();
  } catch (cause) {
    throw new RaftError('NOT_SUPPORTED', `the optional package ${name} is required: npm install ${name}`, { cause });
  }
}

/**
 * Checks that several optional dependencies can be imported, so that one error lists all that are missing.
 * @param feature the feature that needs the packages, for the error message
 * @throws RaftError NOT_SUPPORTED
 */
export async function requirePackages(
  feature: string,
  packages: Readonly<Record<string, () => Promise<unknown>>>,
): Promise<void> {
  const missing: string[] = [];
  for (const [name, load] of Object.entries(packages)) await load().catch(() => missing.push(name));
  if (missing.length === 0) return;
  throw new RaftError(
    'NOT_SUPPORTED',
    `${feature} requires packages that are not installed: npm install ${missing.join(' ')}`,
  );
}
