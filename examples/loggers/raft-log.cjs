/**
 * Writes what your Raft does to raft-NAME.jsonl, which Flotilla's lab plays. README.md says how to call it.
 * This is a CommonJS module, so that both `require` and `import` can load it.
 */
/// <reference types="node" />
'use strict';
const { appendFileSync, readFileSync } = require('fs');
const path = require('path');

/** @typedef {Record<string, number>} Clock */
/** @typedef {string | number} Name */

class RaftLog {
  /**
   * @param {Name} process
   * @param {Iterable<Name>} [voters]
   */
  constructor(process, voters = []) {
    this.process = String(process);
    this.path = path.resolve(`raft-${this.process}.jsonl`);
    /** @type {string[] | string[][]} */
    this.voters = Array.from(voters, String);
    // After a restart, append to the file and resume its event count.
    const before = readFileSync(this.path, { encoding: 'utf8', flag: 'a+' });
    this.clock = new Map([[this.process, before.split('\n').length - 1]]);
  }

  /**
   * Names all voting servers, including this one. In a joint configuration, pass the old voters too.
   * @param {Iterable<Name>} voters
   * @param {Iterable<Name>} [old]
   */
  setVoters(voters, old = []) {
    const names = Array.from(voters, String);
    const oldNames = Array.from(old, String);
    this.voters = oldNames.length > 0 ? [names, oldNames] : names;
  }

  /**
   * Takes the clock that arrived, or null, and returns the clock to send.
   * @param {string} text
   * @param {Clock | null | undefined} heard
   * @param {number} term
   * @param {string} role
   * @param {Name | null | undefined} votedFor
   * @param {number} commit
   * @param {readonly number[]} log the term of each entry
   * @param {number} [first] the index of the first entry in `log`
   * @param {readonly unknown[]} [commands] the command of each entry in `log`, or null for a dummy entry
   * @returns {Clock}
   */
  event(text, heard, term, role, votedFor, commit, log, first = 1, commands) {
    for (const [name, count] of Object.entries(heard ?? {})) {
      this.clock.set(name, Math.max(count, this.clock.get(name) ?? 0));
    }
    this.clock.set(this.process, (this.clock.get(this.process) ?? 0) + 1);
    const clock = Object.fromEntries(this.clock);
    const entries = log.map((entryTerm, i) => entryOf(entryTerm, commands?.[i]));
    const state = { term, role, votedFor: votedFor ?? null, commit, log: entries, first, voters: this.voters };
    const line = { process: this.process, event: text, clock, time: Date.now(), ...state };
    appendFileSync(this.path, `${JSON.stringify(line)}\n`);
    return clock;
  }
}

/**
 * Returns only the term if the command is null or has no JSON form.
 * @param {number} term
 * @param {unknown} command
 */
function entryOf(term, command) {
  try {
    /** @type {unknown} */
    const value = JSON.parse(canonicalJson(command ?? null));
    return value === null ? term : { term, command: value };
  } catch {
    return term;
  }
}

/**
 * Returns JSON that does not depend on the order in which keys or elements were added.
 * @param {unknown} command
 * @returns {string}
 */
function canonicalJson(command) {
  return JSON.stringify(command, (_key, /** @type {unknown} */ value) => {
    if (typeof value === 'bigint') return String(value);
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
    // Structured cloning delivers a Buffer as a Uint8Array.
    if (value instanceof Uint8Array) return canonicalObject(Buffer.from(value).toJSON());
    if (value instanceof Map || value instanceof Set) return [...value].map(canonicalJson).sort();
    return canonicalObject(value);
  });
}

/** @param {object} value */
function canonicalObject(value) {
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

module.exports = { RaftLog };
