#!/usr/bin/env node
/** The entry point of the `flotilla` command. It is outside `src/` because it adds tools to the library's commands. */
import { runProgram } from '../../src/cli/program.ts';
import { addCheck } from './check-command.ts';
import { addCreate } from './create-command.ts';
import { addDeploy } from './deploy-command.ts';
import { addRelease } from './release-command.ts';

await runProgram((program) => {
  addCreate(program);
  addRelease(program);
  addDeploy(program);
  addCheck(program);
});
