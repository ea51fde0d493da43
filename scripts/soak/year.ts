/** Rounds of `npm run soak -- year`: see `toolkit/server-simulation/year`. */
import { playYear } from '../../toolkit/server-simulation/year/year.ts';

export async function playWeeks(
  seed: number,
  { weeks, json: asJson }: { readonly weeks: number; readonly json: boolean },
): Promise<void> {
  const story: string[] = [];
  const begun = performance.now();
  const report = await playYear({ seed, weeks, narrator: (line) => story.push(line) }).catch((error: unknown) => {
    console.error(story.slice(-40).join('\n'));
    throw error;
  });
  const seconds = Math.round((performance.now() - begun) / 1000);
  if (asJson)
    console.log(JSON.stringify({ name: 'soak.year', value: 0, unit: 'faults', seed, weeks, seconds, ...report }));
  else for (const [what, count] of Object.entries(report)) console.log(`${String(count).padStart(6)} ${what}`);
}
