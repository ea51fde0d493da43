import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { defineMachine, type MachineDefinition } from 'flotilla';

/** Each move beats the one before it, and the first beats the last. */
export const moves = ['rock', 'paper', 'scissors'] as const;
export type Move = (typeof moves)[number];

export interface Secret {
  readonly move: Move;
  /** Without a random salt, the opponent could try the hashes of all three moves. */
  readonly salt: string;
}

interface Player {
  readonly user: string;
  readonly hash: string;
  /** Null until the player has revealed it. */
  readonly move: Move | null;
}

/** The first two users who commit to a move play the round. */
export type Round = readonly Player[];
export type Command = { op: 'commit'; hash: string } | ({ op: 'reveal' } & Secret) | { op: 'restart' };

/** Includes the user, so that the opponent cannot copy a commitment. A reducer cannot await `crypto.subtle`. */
export const hashOf = (user: string, { move, salt }: Secret): string =>
  bytesToHex(sha256(utf8ToBytes(JSON.stringify([user, move, salt]))));

export const isOver = (round: Round): boolean => round.length === 2 && round.every(({ move }) => move !== null);

export const beats = (move: Move, other: Move): boolean => moves.at(moves.indexOf(move) - 1) === other;

function play(round: Round, command: Command, user: string): Round {
  const player = round.find((each) => each.user === user);
  if (command.op === 'commit') {
    if (player !== undefined) throw new Error('You have already chosen.');
    if (round.length === 2) throw new Error('This round has two players.');
    return [...round, { user, hash: command.hash, move: null }];
  }
  if (command.op === 'reveal') {
    const isHonest = moves.includes(command.move) && hashOf(user, command) === player?.hash;
    if (!isHonest) throw new Error('That is not the move that you have chosen.');
    return round.map((each) => (each === player ? { ...each, move: command.move } : each));
  }
  if (!isOver(round)) throw new Error('This round has not ended yet.');
  return [];
}

export const game: MachineDefinition<Round, Command, null> = defineMachine({
  name: 'rock paper scissors',
  initial: [],
  // Anyone with an invite can propose a move. `author` is verified, so a player cannot move for the opponent.
  may: 'editor',
  apply: (round: Round, command: Command, { author }) => ({ state: play(round, command, author.id), result: null }),
});
