/** The tool and the build with rules that share their files with the page. */
import { expect, test } from 'vitest';
import { fullTier } from '../../cases.ts';
import { idOf, ToolProject, usePackedPackage } from './tool-project.ts';

usePackedPackage();

test('releases and builds rules whose barrel file has code of the page', fullTier, async () => {
  const project = new ToolProject({
    'src/shared/index.ts': "export * from './config'; export * from './seat'; export * from './page';",
    'src/shared/config.ts': 'export const most = 3, api = import.meta.env.VITE_API;',
    'src/shared/seat.ts': 'interface Seat { row: number }\nexport default Seat;',
    'src/shared/page.ts': `import './page.css';
      export const width = typeof window === 'undefined' ? 0 : window.innerWidth;
      export const open = () => import('./dialog');`,
    'src/shared/page.css': '',
    'src/shared/dialog.ts': 'export {};',
  });
  project.edit('src/board.ts', 'export const limit = 3;', "import { most as limit } from './shared';");
  project.edit('src/board.ts', 'result: null', 'result: Date.now()');
  project.edit('src/board.ts', "name: 'board',", "name: 'board', pinned: false,");
  expect(await project.refusal()).toContain('Remove `pinned: false`');
  project.edit('src/board.ts', ' pinned: false,', '');
  await project.release();
  project.edit('src/shared/config.ts', 'export', 'export const animationMs = 150;\nexport');
  expect([idOf(await project.build())]).toEqual(project.ids());
});
