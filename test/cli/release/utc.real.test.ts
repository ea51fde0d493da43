/** `flotilla release` for rules that gain the option `utc`. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { fullTier } from '../../cases.ts';
import { BoardGroup, ToolProject, usePackedPackage } from './tool-project.ts';

usePackedPackage();

test('adding `utc` creates a release, and earlier commands keep their zone', fullTier, async () => {
  vi.stubEnv('TZ', 'Asia/Tokyo');
  onTestFinished(() => void vi.unstubAllEnvs());
  const project = new ToolProject();
  project.edit('src/board.ts', "name: 'board',", "name: 'board', pinned: true,");
  project.edit('src/board.ts', '{ id }] }', '{ id: id + new Date(0).getHours() }] }');
  const group = await BoardGroup.open(await project.deploy(), 'a');
  project.edit('src/board.ts', 'pinned: true,', 'pinned: true, utc: true,');
  const machine = await project.deploy();
  expect(project.ids()).toHaveLength(2);
  expect(await group.visit(machine)).toBe('/a9');
  await group.add('b', 'doing');
  expect(await group.visit(machine)).toBe('/a9b0');
});
