/** Fixtures for tests of the starter under workerd: a created project, and its site. */
import { type CreatedProject, createProject } from './created-project.ts';
import { DeployedProject } from './deployed-project.ts';
import { test as base } from './fixtures.ts';

interface DeployedFixtures {
  project: CreatedProject;
  site: DeployedProject;
}

type DeployedTest = ReturnType<typeof base.extend<DeployedFixtures>>;

export const test: DeployedTest = base.extend<DeployedFixtures>({
  async project({}, use) {
    const project = await createProject();
    await use(project);
    project.remove();
  },
  async site({ project }, use) {
    const site = await DeployedProject.open(project);
    await use(site);
    await site.stop();
  },
});
