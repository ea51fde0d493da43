/** One run of the plan `personal-links`: random steps, each followed by a comparison with the model. */
import { currentBuild } from './builds.ts';
import type { Club } from './club.ts';
import { mergeAcrossSeal, recoverySteps } from './recovery-steps.ts';
import { hasEnded } from './register.ts';
import { admit, type ClubStep, hasLink, loseAndReturn, saveLink, tryEndedLink, userSteps } from './user-steps.ts';

export const clubSteps: readonly ClubStep[] = [...userSteps, ...recoverySteps];

const stepsPerRun = 3;

export async function playPersonalLinks(club: Club): Promise<void> {
  const { dice, report, server, register, firstBuild } = club;
  await server?.untilServing();
  await admit(club, firstBuild);
  await admit(club, firstBuild);
  if (firstBuild !== currentBuild) {
    // The group stays unsealed until its owner's page is updated, so only now can a server return to before the seal.
    if (server !== null && dice.chance(0.5)) {
      // Two pages that are the only voters, and close at the same moment, need each other (W4).
      await club.settle();
      await mergeAcrossSeal(club);
      await club.check();
    }
    club.owner.update();
    await saveLink(club, club.owner);
  }
  for (const build of [currentBuild, dice.pick([currentBuild, firstBuild])]) await admit(club, build);
  await club.check();
  const steps = clubSteps.filter(({ isHosted }) => isHosted === undefined || isHosted === (server !== null));
  for (let taken = 0; taken < stepsPerRun; taken++) {
    const step = dice.weighted(steps);
    if (step === undefined) continue;
    await club.scheduler.sleep(dice.duration(10, 5000));
    report.tell(`step: ${step.name}`);
    report.count(step.name);
    if (club.online.some((page) => page.build !== currentBuild && page.group?.status().member.role === 'leader'))
      report.count('released leader');
    await step.take(club);
    await club.check();
  }
  report.tell('step: try an ended link and a valid one');
  await tryEndedLink(club, dice.pick(register.links.filter(hasEnded)));
  await loseAndReturn(club, club.pick(hasLink));
  await club.check();
}
