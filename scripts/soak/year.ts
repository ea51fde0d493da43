/** Rounds of `npm run soak -- year`: see `test/server-simulation/year`. */
import { runSeeds } from '../simulate-server/pool.ts';

export async function playWeeks(
  seed: number,
  { weeks, json: asJson }: { readonly weeks: number; readonly json: boolean },
): Promise<void> {
  const begun = performance.now();
  for (const { violation, story, counts } of await runSeeds([seed], { weeks })) {
    if (violation !== null) {
      console.error(story.slice(-40).join('\n'));
      throw new Error(violation.message);
    }
    const seconds = Math.round((performance.now() - begun) / 1000);
    const figure = { name: 'soak.year', value: 0, unit: 'faults', seed, weeks, seconds };
    if (asJson) console.log(JSON.stringify({ ...figure, ...counts }));
    else for (const [what, count] of Object.entries(counts)) console.log(`${String(count).padStart(6)} ${what}`);
  }
}
