#!/usr/bin/env node
/** The entry point of the `flotilla` command. It is outside `src/` because it adds a tool to the library's commands. */
import { runProgram } from '../../src/cli/program.ts';
import { addCheck } from './check-command.ts';

await runProgram(addCheck);
