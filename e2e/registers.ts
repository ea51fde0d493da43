/** Commands for the default page of `flotilla/playwright`, whose machine stores registers and lists. */
import type { KeyValueOutput } from '../toolkit/linearizability/key-value-model.ts';
import type { TabMember } from '../toolkit/playwright/member.ts';
import type { RegisterCommand, Registers } from '../toolkit/simulation/clients/register-machine.ts';

export type Member = TabMember<Registers, RegisterCommand, KeyValueOutput>;

/** Appends a number to the only list of the test. */
export const append = (value: number): RegisterCommand => ({
  id: value,
  key: 'list',
  input: { operation: 'append', value },
});

/** The numbers in that list, as a member has applied them. */
export const listOf = async (member: Member): Promise<unknown> => (await member.state()).values.list ?? [];
