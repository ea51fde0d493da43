import { personalLinks } from 'flotilla';
import { checkMachine } from 'flotilla/machines';
import { checkMachineHistory, openCluster, runChaos } from 'flotilla/testing';
import { expect, test, vi } from 'vitest';
import { options } from './group.ts';
import { type Command, machine, seats } from './rules.ts';

vi.setConfig({ testTimeout: 120_000 });

const seed = Number(process.env.SEED ?? 1); // another seed tries other faults
const book = (seat: string): Command => ({ op: 'book', seat });
const cancel = (seat: string, holder: string): Command => ({ op: 'cancel', seat, holder });

/** Opens three browsers in memory. The first is the owner's, and the others belong to editors. */
const openEvent = () => openCluster({ machine, seed, hosted: 'server' in options });

test('a seat is booked once, and only its holder or an owner cancels the booking', async () => {
  const [ann, ben, cy] = (await openEvent()).members;
  const cancelBens = cancel('A1', ben.group.me!.id);
  await ben.propose(book('A1'));
  await expect(cy.propose(book('A1'))).rejects.toThrow('A1 is taken');
  await expect(cy.propose(cancelBens)).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  await ann.propose(cancelBens);
  await cy.propose(book('A1'));
  await expect(ben.propose(cancelBens)).rejects.toThrow('already cancelled');
});

test('the reducer is deterministic', () => {
  const warn = vi.spyOn(console, 'warn'); // names a dependence on the time zone, the locale or the browser
  expect(checkMachine(machine, [{ op: 'rename', title: 'Quiz' }, book('A1'), book('B2')]).divergences).toEqual([]);
  expect(warn).not.toHaveBeenCalledWith(expect.stringContaining('not deterministic'));
});

test('the owner keeps her seat and her role through random faults and the loss of her browser', async () => {
  const group = await openEvent();
  const [ann] = group.members;
  const { id, device } = ann.group.me!;
  const { link } = await group.wait(personalLinks(ann.group).create());
  await ann.propose(book('A1'));

  async function bookDuringFaults(seed: number) {
    const { history } = await runChaos(group, {
      machine,
      seed,
      durationMs: 5_000, // of virtual time
      command({ state, random, user }) {
        // Everybody but Ann also tries to cancel her booking.
        const choices = seats.filter((seat) => seat !== 'A1' || user !== id);
        const seat = choices[random.below(choices.length)];
        const holder = state.holders[seat];
        return holder ? cancel(seat, holder) : book(seat);
      },
      invariant: ({ holders }) => holders.A1 === id,
    });
    const { verdict, explanation } = checkMachineHistory(history);
    expect(verdict, explanation).toBe('linearizable');
  }

  await bookDuringFaults(seed);
  await ann.loseBrowser();
  // If the others cannot write without her old browser, she also agrees to a recovery.
  await ann.join(link, { confirmLink: () => true });
  await bookDuringFaults(seed + 1);

  expect(ann.group.me).toMatchObject({ id, role: 'owner' });
  expect(ann.group.me?.device).not.toBe(device);
});
