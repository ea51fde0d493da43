/** Reads the value of `--ice-servers`. */
import { InvalidArgumentError } from 'commander';
import { type AnnouncedIceServer, iceServersProblem } from '../ice-servers.ts';
import { readTextFile } from './text-file.ts';

const flag = '--ice-servers';

/**
 * Returns the servers of a comma-separated list of STUN URLs, or of a JSON file. TURN needs the file, which keeps its
 * credentials out of the process list.
 * @throws InvalidArgumentError, whose message never includes the file's contents
 */
export function readIceServersFlag(value: string): readonly AnnouncedIceServer[] {
  const isInline = /^(stun|turn)s?:/i.test(value);
  const list = isInline ? value.split(',').map((url) => ({ urls: url.trim() })) : readJson(value);
  const problem = iceServersProblem(list);
  if (problem === null) return list as AnnouncedIceServer[];
  throw new InvalidArgumentError(`${flag} ${problem}${isInline ? '. For TURN, pass the path of a JSON file' : ''}`);
}

function readJson(file: string): unknown {
  const { text } = readTextFile(flag, file);
  try {
    return JSON.parse(text);
  } catch {
    throw new InvalidArgumentError(`${flag}: ${file} must contain JSON such as [{ "urls": "stun:stun.example.org" }]`);
  }
}
