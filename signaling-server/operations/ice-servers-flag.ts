/** Reads the value of `--ice-servers`. */
import { InvalidArgumentError } from 'commander';
import { type AnnouncedIceServer, iceServersIn, iceServersProblem } from '../ice-servers.ts';
import { readTextFile } from './text-file.ts';

const flag = '--ice-servers';

const isInline = (value: string): boolean => /^(stun|turn)s?:/i.test(value);

/**
 * Returns the servers of a comma-separated list of STUN URLs, or of a JSON file. TURN needs the file, which keeps its
 * credentials out of the process list.
 * @throws InvalidArgumentError, whose message never includes the file's contents
 */
export function listOfFlag(value: string): unknown[] {
  if (isInline(value)) return value.split(',').map((url) => ({ urls: url.trim() }));
  const list = iceServersIn(readJson(value));
  if (list !== null) return list;
  throw new InvalidArgumentError(`${flag}: ${value} must be a list of servers, or have one as "iceServers"`);
}

/** Like `listOfFlag`, for a server that announces the list, which must therefore suit every client. */
export function readIceServersFlag(value: string): readonly AnnouncedIceServer[] {
  const list = listOfFlag(value);
  const problem = iceServersProblem(list);
  if (problem === null) return list as AnnouncedIceServer[];
  throw new InvalidArgumentError(
    `${flag} ${problem}${isInline(value) ? '. For TURN, pass the path of a JSON file' : ''}`,
  );
}

function readJson(file: string): unknown {
  const { text } = readTextFile(flag, file);
  try {
    return JSON.parse(text);
  } catch {
    throw new InvalidArgumentError(`${flag}: ${file} must contain JSON such as [{ "urls": "stun:stun.example.org" }]`);
  }
}
