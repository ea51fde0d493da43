/** Runs `flotilla release` in this process, with the real Vite, in a project that needs no packed package. */
import { readdirSync, symlinkSync } from 'node:fs';
import { expect, vi } from 'vitest';
import { at } from '../../../scripts/shared/pages.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { readHistory } from '../../../src/vite/releases/history.ts';
import { Refusal } from '../../../src/vite/releases/refusal.ts';
import type { Release } from '../../../src/vite/releases/release.ts';
import { defaultSettings, pluginName, type ReleaseSettings } from '../../../src/vite/releases/settings.ts';
import { type CommandOptions, release } from '../../../toolkit/bin/release/run-command.ts';
import { FrozenProject } from '../../vite/releases/frozen-project.ts';

const rules = `import { defineMachine } from 'flotilla';
import type { Payment } from './payment.ts';

const unit = 1;
const limit = 5;
const schema = { '~standard': { version: 1, vendor: 'ledger', validate: (value: unknown) => ({ value }) } };

export const machine = defineMachine({
  name: 'ledger',
  initial: { total: 0, payments: [] as Payment[] },
  command: schema,
  apply: ({ total, payments }, payment: Payment) => ({
    state: { total: total + payment.euros * unit, payments: [...payments, payment].slice(-limit) },
    result: null,
  }),
});
`;

/** The part of the library's types that the command compares. All of them would take seconds to compile. */
const declarations = `export class Table<Key, Value> { private entries: [Key, Value][] }
export function defineMachine<State, Command>(options: {
  name: string;
  initial: State;
  command?: object;
  apply(state: State, command: Command): unknown;
}): { initial: State; validate(command: unknown): Command };
`;

export const toCents = 'return { ...state, total: state.total * 100 };';

export class LedgerProject extends FrozenProject {
  constructor() {
    super({ 'src/rules.ts': rules, 'src/payment.ts': 'export type Payment = { euros: number };\n' });
    // Node loads the bundled rules, and cannot import the library's source.
    vi.stubGlobal('defineMachine', defineMachine);
    this.install('flotilla', {}, 'export const { defineMachine } = globalThis;');
    this.write({ 'node_modules/flotilla/index.d.ts': declarations });
    symlinkSync(at('node_modules/vite'), this.at('node_modules/vite'), 'junction');
    this.configure({});
    vi.unstubAllEnvs().stubEnv('CI', '');
  }

  installTypeScript(): void {
    symlinkSync(at('node_modules/typescript7'), this.at('node_modules/typescript'), 'junction');
  }

  /** Writes the configuration of Vite, with one plugin for each argument. */
  configure(...machines: readonly Partial<ReleaseSettings>[]): void {
    const plugins = machines.map((it) => ({ name: pluginName, api: { ...defaultSettings, file: this.file, ...it } }));
    this.write({ 'vite.config.mjs': `export default ${JSON.stringify({ plugins })};` });
  }

  set(name: 'unit' | 'limit', value: number): void {
    this.edit(this.file, new RegExp(`${name} = \\d+`), `${name} = ${value}`);
  }

  /** Runs the command, and returns its output. */
  async release(options: CommandOptions = {}, file?: string): Promise<string> {
    const output: string[] = [];
    const cwd = vi.spyOn(process, 'cwd').mockReturnValue(this.root);
    await release(file, options, (...lines) => output.push(...lines)).finally(() => cwd.mockRestore());
    return output.join('\n');
  }

  /** Runs the command, which must refuse, and returns its reason. */
  async refusal(options?: CommandOptions, file?: string): Promise<string> {
    const outcome = await this.release(options, file).catch((error: unknown) => error);
    expect(outcome).toBeInstanceOf(Refusal);
    return String(outcome);
  }

  /** Returns the release that a build would run. */
  async head(): Promise<Release> {
    const id = await this.check();
    const { releases } = await readHistory(this.at('releases'));
    return releases.find((it) => it.id === id) ?? expect.unreachable();
  }

  /** Freezes the working rules as the second release, with a migration to cents. */
  freezeMigration(parent: string): Promise<string> {
    this.write({ 'src/to-cents.ts': `export function migrate(state) { ${toCents} }` });
    return this.freeze({ version: 1002, parents: [parent], conversions: 'src/to-cents.ts' });
  }

  /** The paths of the drafts. */
  get drafts(): string[] {
    return this.has('releases/next') ? readdirSync(this.at('releases/next')).map((it) => `releases/next/${it}`) : [];
  }

  finishDraft(parent: string, body: string): void {
    this.edit(draftOf(parent), /.*TODO.*\n/, '');
    this.edit(draftOf(parent), 'return state;', body);
  }
}

export const draftOf = (parent: string): string => `releases/next/from-${parent}.ts`;
