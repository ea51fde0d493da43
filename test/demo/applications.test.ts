/** Tests the state machines of the board and booking applications, including upgrades from earlier versions. */
import { describe, expect, test } from 'vitest';
import { second as secondBoard } from '../../demo/board/earlier-machines.ts';
import { board, type BoardCommand, seenIn, undoOf } from '../../demo/board/machine.ts';
import { retry } from '../../demo/board/sync.ts';
import { type Board, third as thirdBoard } from '../../demo/board/third-machine.ts';
import { second as secondHall, third as thirdHall } from '../../demo/booking/earlier-machines.ts';
import { type Booking, type BookingCommand, hall } from '../../demo/booking/machine.ts';
import { statusOf } from '../../demo/booking/texts.ts';
import type { AuthoredContext, MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine, type PeopleMachine } from '../../src/machine/define/reducer.ts';
import type { PersonId } from '../../src/ids.ts';
import { Groups } from '../group/groups.ts';

const names = ['A.1', 'B.1', 'C.1'];

/** Creates a group with the machine `before`, proposes `first`, and reopens every member with the machine `now`. */
async function loadedAgain<State, Command, Result>(
  before: MachineDefinition<unknown, unknown, unknown>,
  now: MachineDefinition<State, Command, Result>,
  first: object,
): Promise<Groups<State, Command, Result>> {
  const groups = new Groups(before as MachineDefinition<State, Command, Result>, names);
  await groups.value(groups.group('A.1').propose(first as Command));
  for (const name of names) {
    groups.close(name);
    groups.code.set(name, now);
    groups.reopen(name);
  }
  return groups;
}

/** Applies commands, each with its author, as the group does. */
function run<State, Command>(
  machine: PeopleMachine<State, Command, unknown>,
  state: State,
  ...commands: readonly (readonly [author: string, command: Command])[]
): State {
  return commands.reduce((before, [id, command]) => {
    const author = { id: id as PersonId, role: id === 'Olga' ? 'owner' : 'editor' };
    return machine.apply(before, command, { author } as AuthoredContext).state;
  }, state);
}

describe('the board', () => {
  const one = { op: 'add', id: 'one', title: 'Buy paint', column: 'To do', before: null } as const;
  const two = { ...one, id: 'two', title: 'Repair the net' } as const;
  const saw = { title: 'Buy paint', column: 'To do', before: 'two' } as const;
  const toDone = { op: 'move', id: 'one', column: 'Done', before: null, saw } as const;
  const remove = { op: 'remove', id: 'one', saw } as const;
  const rename = { op: 'name', name: 'The boat', was: '' } as const;
  const edit = { op: 'edit', id: 'one', title: 'Buy red paint', was: 'Buy paint' } as const;
  const begun = run(board, board.initial, ['Ann', one], ['Ann', two]);
  const cardsOf = ({ cards }: Board): string[] => cards.map(({ title, column }) => `${title}: ${column}`);

  test('keeps its cards when upgraded from version 1, and records the author of later moves', async () => {
    const first = defineMachine({
      name: board.name,
      initial: [] as readonly object[],
      apply: (cards, { id, title }: { id: string; title: string }) => ({
        state: [...cards, { id, title, column: 'To do' }],
        result: null,
      }),
    });
    const groups = await loadedAgain(first, board, { op: 'add', id: 'one', title: 'Buy paint' });
    const ann = groups.group('A.1');
    const ben = groups.group('B.1');
    await groups.value(ben.propose(two));
    expect(cardsOf(ben.state)).toEqual(['Buy paint: To do', 'Repair the net: To do']);
    await groups.value(ann.upgrade({ timeoutMs: 60_000 }));
    await groups.until(() => ben.me !== null, 'access control');
    await groups.value(ben.propose(toDone, { timeoutMs: 60_000 }));
    expect(cardsOf(ben.state)).toEqual(['Repair the net: To do', 'Buy paint: Done']);
    expect(ben.state.cards.map(({ by }) => by)).toEqual([null, 'B']);
  });

  test('can be renamed and have its cards edited after an upgrade from version 2', async () => {
    const groups = await loadedAgain(secondBoard, board, { op: 'add', id: 'one', title: 'Buy paint' });
    const ann = groups.group('A.1');
    await groups.value(ann.upgrade({ timeoutMs: 60_000 }));
    await groups.value(ann.propose(rename));
    await groups.value(ann.propose(edit));
    expect(ann.state).toEqual({
      name: 'The boat',
      cards: [{ id: 'one', title: 'Buy red paint', column: 'To do', by: 'A' }],
    });
  });

  test('of version 3 replays its unchecked commands as before, and checks new ones after the upgrade', async () => {
    const groups = new Groups(thirdBoard as unknown as typeof board, names);
    const earlier = [one, two, edit, { op: 'remove', id: 'one' }, { op: 'name', name: 'A' }, { op: 'name', name: 'B' }];
    for (const command of earlier) await groups.value(groups.group('A.1').propose(command as BoardCommand));
    const stored = { name: 'B', cards: [{ id: 'two', title: 'Repair the net', column: 'To do', by: 'A' }] };
    for (const name of names) {
      groups.close(name);
      groups.code.set(name, board);
      groups.reopen(name);
    }
    const ann = groups.group('A.1');
    await groups.until(() => ann.state.name === 'B', 'the replay');
    expect(ann.state).toEqual(stored);
    expect(await groups.error(ann.propose(rename))).toMatchObject({ code: 'VERSION_NOT_IN_FORCE' });
    await groups.value(ann.upgrade({ timeoutMs: 60_000 }));
    expect(await groups.error(ann.propose(rename))).toMatchObject({ code: 'REJECTED' });
    expect(ann.state).toEqual(stored);
  });

  test("combines a move of a card with an edit of the card's text, in either order", () => {
    const expected = ['Repair the net: To do', 'Buy red paint: Done'];
    expect(cardsOf(run(board, begun, ['Ben', toDone], ['Ann', edit]))).toEqual(expected);
    expect(cardsOf(run(board, begun, ['Ann', edit], ['Ben', toDone]))).toEqual(expected);
  });

  test('rejects an edit of a removed card, and accepts removing a card twice', () => {
    const gone = run(board, begun, ['Ben', remove]);
    expect(() => run(board, gone, ['Ann', edit])).toThrow('Someone else has removed this card.');
    expect(run(board, gone, ['Ann', remove])).toEqual(gone);
  });

  const oil = { ...edit, title: 'Buy oil' } as const;
  const toDoing = { ...toDone, column: 'Doing' } as const;
  const net = 'Repair the net: To do';
  test.each<[first: BoardCommand, late: BoardCommand, reason: string, retried: readonly string[]]>([
    [oil, edit, 'It now says “Buy oil”.', ['', 'Buy oil: To do', net, 'Buy red paint: To do']],
    [remove, edit, 'has removed this card.', ['', net, 'Buy red paint: To do']],
    [oil, remove, 'It now says “Buy oil”.', ['', net]],
    [toDoing, remove, 'has moved this card to “Doing”.', ['', net]],
    [toDoing, toDone, 'has moved this card to “Doing”.', ['', net, 'Buy paint: Done']],
    [{ ...rename, name: 'Ours' }, rename, 'has named the board “Ours”.', ['The boat', 'Buy paint: To do', net]],
  ])('rejects a command that missed a change, until its user retries it (%#)', (first, late, reason, retried) => {
    const changed = run(board, begun, ['Ben', first]);
    expect(() => run(board, changed, ['Ann', late])).toThrow(reason);
    const fitted = retry({ command: late, text: '' }, changed);
    if (fitted === null) throw new Error('the board lacks the change');
    const after = run(board, changed, ['Ann', fitted]);
    expect([after.name, ...cardsOf(after)]).toEqual(retried);
    expect(retry({ command: fitted, text: '' }, after)).toBeNull();
  });

  test('rejects a command of version 3 that does not say what its user saw', () => {
    for (const command of [
      { ...remove, saw: null },
      { ...toDone, saw: null },
      { ...rename, was: null },
    ]) {
      expect(() => run(board, begun, ['Ann', command])).toThrow('Check that you still want it.');
    }
  });

  const changes = [toDone, edit, remove, { ...one, id: 'three' }, rename] as const;
  test.each(changes)('can undo $op, unless another user has changed the same thing since', (command) => {
    const undo = undoOf(command);
    if (undo === null) throw new Error('there is something to take back');
    const after = run(board, begun, ['Ann', command]);
    expect(run(board, after, ['Ann', undo])).toEqual(begun);
    const touch: BoardCommand =
      command.op === 'name'
        ? { op: 'name', name: 'Ours', was: command.name }
        : command.op === 'remove'
          ? one
          : { ...toDoing, id: command.id, saw: seenIn(after.cards, command.id) };
    const touched = run(board, after, ['Ben', touch]);
    expect(() => run(board, touched, ['Ann', undo])).toThrow(/^(Someone else has|This card is already)/);
    expect(retry({ command: undo, text: '' }, touched)).toEqual(undo);
  });
});

describe('the booking sheet', () => {
  const book = (seat: string, name: string): BookingCommand => ({ op: 'book', seat, name });
  const free = (seat: string, name: string, was: Booking | undefined): BookingCommand => {
    if (was === undefined) throw new Error(`${seat} is not booked`);
    return { op: 'free', seat, name, was };
  };
  const setRows = (count: number, was: number): BookingCommand => ({ op: 'resize', side: 'rows', count, was });
  const setSeats = (count: number, was: number): BookingCommand => ({ op: 'resize', side: 'seatsInRow', count, was });

  test('upgraded from version 1 lets old seats be freed by name, and new seats only by their user', async () => {
    const first = defineMachine({
      name: hall.name,
      initial: {},
      apply: (sold: Readonly<Record<string, string>>, { seat, name }: { seat: string; name: string }) => ({
        state: { ...sold, [seat]: name },
        result: seat,
      }),
    });
    const groups = await loadedAgain(first, hall, book('A1', 'Ann'));
    const ann = groups.group('A.1');
    const ben = groups.group('B.1');
    const cleo = groups.group('C.1');
    await groups.value(ann.upgrade({ timeoutMs: 60_000 }));
    await groups.until(() => [ann, ben, cleo].every(({ me }) => me !== null), 'access control');
    for (const { me } of [ben, cleo]) if (me !== null) await groups.value(ann.users.setRole(me.id, 'editor'));

    await groups.value(ben.propose(book('A2', 'Ben'), { timeoutMs: 60_000 }));
    const { A1, A2 } = ben.state.sold;
    const refused: readonly BookingCommand[] = [
      free('A2', 'Ben', A2),
      free('A1', 'Cleo', A1),
      { op: 'sale', isOpen: false },
    ];
    for (const command of refused) {
      expect(await groups.error(cleo.propose(command))).toMatchObject({ code: 'NOT_ALLOWED' });
    }
    // Her own booking gives her no right to another one.
    expect(await groups.error(cleo.propose(free('A2', 'Ann', A1)))).toMatchObject({ code: 'REJECTED' });
    await groups.value(cleo.propose(free('A1', 'Ann', A1)));
    await groups.value(ben.propose(free('A2', 'Benjamin', A2)));
    expect(ann.state.sold).toEqual({});
  });

  test('keeps its bookings when upgraded from version 2', async () => {
    const groups = await loadedAgain(secondHall, hall, book('A1', 'Ann'));
    const ann = groups.group('A.1');
    await groups.value(ann.upgrade({ timeoutMs: 60_000 }));
    await groups.value(ann.propose({ op: 'name', name: 'The concert', was: '' }));
    expect(ann.state).toMatchObject({ name: 'The concert', isOpen: true, sold: { A1: { name: 'Ann', id: 'A' } } });
  });

  test('rejects a double booking, a booking after the sale closes, and a seating plan that drops a booked seat', () => {
    const sold = run(hall, hall.initial, ['Ann', book('E8', 'Ann')]);
    expect(() => run(hall, sold, ['Ben', book('E8', 'Ben')])).toThrow('Seat E8 was just booked by Ann.');
    expect(() => run(hall, sold, ['Ben', book('F1', 'Ben')])).toThrow('There is no seat F1.');
    expect(() => run(hall, sold, ['Olga', setRows(4, 5)])).toThrow('Seat E8 is booked');
    const closed = run(hall, sold, ['Olga', { op: 'sale', isOpen: false }]);
    expect(() => run(hall, closed, ['Ben', book('A1', 'Ben')])).toThrow('The sale is closed.');
    expect(run(hall, closed, ['Olga', free('E8', 'Ann', sold.sold.E8)]).sold).toEqual({});
  });

  test('replays a log of version 3 by its rules, sells seats before the upgrade, and keeps them after it', async () => {
    const groups = new Groups<unknown, unknown, unknown>(thirdHall, names);
    const log = [book('A1', 'Ann'), book('A2', 'Ann'), { op: 'free', seat: 'A2', name: 'Ann' }];
    for (const command of [...log, { op: 'plan', rows: 2, seatsInRow: 3 }, { op: 'name', name: 'The concert' }])
      await groups.value(groups.group('A.1').propose(command));
    for (const name of names) {
      groups.close(name);
      groups.code.set(name, hall);
      groups.reopen(name);
    }
    const ann = groups.group('A.1');
    const patient = { timeoutMs: 60_000 };
    await groups.value(ann.propose(book('B1', 'Ann'), patient));
    const was = { name: 'Ann', id: 'A' as PersonId, number: 0 };
    const kept = { name: 'The concert', isOpen: true, rows: 2, seatsInRow: 3, lastNumber: 0 };
    expect(ann.state).toEqual({ ...kept, sold: { A1: was, B1: was } });
    // Version 3 would free the seat whoever has it.
    const cancel = free('A1', 'Ann', was);
    expect(await groups.error(ann.propose(cancel, patient))).toMatchObject({ code: 'VERSION_NOT_IN_FORCE' });
    await groups.value(ann.upgrade(patient));
    await groups.value(ann.propose(cancel));
    expect(ann.state).toEqual({ ...kept, sold: { B1: was } });
  });

  test.each(['Ben', 'Ann'])('keeps a newer booking by %s when a cancellation arrives late', (next) => {
    const booked = run(hall, hall.initial, ['Ann', book('B1', 'Ann')]);
    const cancel = free('B1', 'Ann', booked.sold.B1);
    const freed = run(hall, booked, ['Ann', cancel]);
    expect(run(hall, freed, ['Olga', cancel])).toEqual(freed);
    const again = run(hall, freed, [next, book('B1', next)]);
    expect(() => run(hall, again, ['Olga', cancel])).toThrow(`Seat B1 has been booked again, by ${next}.`);
  });

  test('counts a booking that one user sends twice as one', () => {
    const booked = run(hall, hall.initial, ['Ann', book('B1', 'Ann')]);
    expect(run(hall, booked, ['Ann', book('B1', 'Ann')])).toEqual(booked);
  });

  test('combines changes of the rows and of the seats per row, and refuses to overwrite an unseen size or name', () => {
    const name: BookingCommand = { op: 'name', name: 'The concert', was: '' };
    const after = run(hall, hall.initial, ['Olga', setRows(12, 5)], ['Olga', setSeats(10, 8)], ['Olga', name]);
    expect(after).toMatchObject({ rows: 12, seatsInRow: 10 });
    expect(() => run(hall, after, ['Olga', setRows(6, 5)])).toThrow('The number of rows is 12 now, not 5.');
    expect(() => run(hall, after, ['Olga', { ...name, name: 'The play' }])).toThrow('changed to “The concert”');
  });

  test('says that a seat is yours only while it is, and offers a seat only while one is free', () => {
    const small = run(hall, hall.initial, ['Olga', setRows(1, 5)], ['Olga', setSeats(1, 8)]);
    const full = run(hall, small, ['Bob', book('A1', 'Bob')]);
    const other = { own: [], step: null, mayBook: true };
    const bob = { ...other, step: { op: 'book', seat: 'A1' } } as const;
    expect(statusOf(small, other)).toBe('Tap a free seat to book it.');
    expect(statusOf(full, other)).toBe('All seats are sold.');
    expect(statusOf(full, { ...bob, own: ['A1'] })).toBe('Seat A1 is yours. All seats are sold.');
    expect(statusOf(small, bob)).toBe('Your booking of seat A1 was cancelled.');
  });
});
