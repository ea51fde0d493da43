/** Turns pasted text into the files of a trace. Each server's log may be pasted separately. */
const name = 'Pasted trace';

export const isPasted = (file: File): boolean => new RegExp(`^${name}( \\d+)?$`).test(file.name);

/** Returns the pasted logs with one more. A log that is pasted twice would read as a server that restarts. */
export async function withPasted(logs: readonly File[], text: string): Promise<readonly File[]> {
  for (const log of logs) if ((await log.text()).trim() === text.trim()) return logs;
  return [...logs, new File([text], logs.length === 0 ? name : `${name} ${logs.length + 1}`)];
}
