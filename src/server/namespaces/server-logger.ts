/** Connects the `logger` option of a server to its problems and to the groups of its namespaces. */
import { writeEvent } from '../../host/log-events.ts';
import type { LogFields, Logger } from '../../host/logger.ts';
import type { ServerLog } from './problem-log.ts';

/** Fixed texts for the problems that quote what an application or a page has supplied, which may contain anything. */
const fixedTexts: ReadonlyMap<string, string> = new Map([
  ['authorize', 'a page was refused because `authorize` threw. For a temporary failure, return `notNow`'],
  ['authorize result', 'a page was refused because the result is invalid. Return { user, role }, true or false'],
  ['onOpen', '`onOpen` has thrown or could not be started, and is called again'],
  ['requests', 'a request has failed'],
]);

/** Removes invites, access tokens and the credentials in URLs. */
const redacted = (text: string): string =>
  text.replace(/(access_token=|flotilla=|password=)[^\s&#"']+/g, '$1...').replace(/\/\/[^\s/]*@/g, '//...@');

/**
 * Returns the function to which a server reports its problems. It passes them to `log` and to `logger`, and to
 * `fallback` if the options have neither.
 */
export function serverLogOf(
  { log, logger }: { readonly log?: ServerLog; readonly logger?: Logger | undefined },
  fallback: ServerLog,
): ServerLog {
  if (logger === undefined) return log ?? fallback;
  return (event) => {
    const { name, subject, problem } = event;
    const about = { serverName: name, subject: redacted(subject) };
    if (problem === null) writeEvent(logger, 'server.resolved', about);
    else writeEvent(logger, 'server.problem', { ...about, problem: fixedTexts.get(subject) ?? redacted(problem) });
    log?.(event);
  };
}

/**
 * Returns a logger that adds a namespace to each event. The field is not called `name`, which pino uses for the logger.
 */
export function loggerOfNamespace(logger: Logger, serverName: string): Logger {
  const at = (level: keyof Logger) => (fields: LogFields, message: string) =>
    logger[level]({ ...fields, serverName }, message);
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}
