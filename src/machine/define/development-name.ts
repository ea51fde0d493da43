/** The names of machines in development mode. Stored groups and links carry them, so they never change. */
import { maxMachineNameLength } from '../machine.ts';

const mark = ' (development)';

/** Returns the name that a machine has in development mode. */
export function developmentName(name: string, hasAccessControl: boolean): string {
  const suffix = `${hasAccessControl ? ' with access control' : ''}${mark}`;
  return name.slice(0, maxMachineNameLength - suffix.length) + suffix;
}

export const isDevelopmentName = (name: string): boolean => name.endsWith(mark);
