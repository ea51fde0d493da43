/** Writes the ids of lost commands to the server's log. */
import type { GroupId } from '../../../ids.ts';
import type { ServerSettings } from '../catalog/server-settings.ts';

export function logLostCommands(
  settings: ServerSettings,
  group: GroupId,
  summary: string,
  ids: readonly string[],
): void {
  if (ids.length > 0) settings.logProblem(`lost commands of group ${group}`, `${summary}: ${ids.join(' ')}`);
}
