#!/usr/bin/env node
/** The `flotilla-signaling` command, which runs a signaling server. */
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { missingIceServers } from './ice-servers.ts';
import { extraOptions, type ExtraValues, loadExtras } from './operations/command.ts';
import { writeLines } from './operations/output.ts';
import { defaultSignalingServerOptions, type Limits, limits } from './options.ts';
import { originsProblem } from './origins.ts';
import { createSignalingServer, type SignalingServerError } from './server.ts';
import { version } from './version.ts';

/** A shutdown signal within this many milliseconds of the first is treated as a duplicate. */
const sameSignalMs = 1000;

const { host, port } = defaultSignalingServerOptions;
const kebab = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
const wholeNumber = (text: string): number => {
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number.');
};

const command = new Command('flotilla-signaling')
  .version(version, '--version', 'print the version')
  .description(
    'Runs a WebRTC signaling server, which lets the browsers of a group find and connect to each other. Stores ' +
      'no data.',
  )
  .configureHelp({
    optionDescription: ({ description, defaultValue: value }: Option) =>
      value === undefined ? description : `${description} (default: ${String(value)})`,
  })
  .addHelpText(
    'after',
    '\nEvery option has an environment variable, such as FLOTILLA_SIGNALING_MAX_CONNECTIONS for --max-connections.',
  )
  .configureOutput({ outputError: (text, write) => write(text.replace('error', 'flotilla-signaling')) })
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
const options = [
  new Option('--host <address>', 'address to listen on; :: for all interfaces, with IPv4 and IPv6').default(host),
  new Option('--port <n>', 'port to listen on; 0 picks a free port').default(port).argParser(wholeNumber),
  ...extraOptions(wholeNumber),
  ...Object.entries(limits).map(([name, limit]) =>
    new Option(`--${kebab(name)} <n>`, limit.text).default(limit.default).argParser(wholeNumber),
  ),
];
for (const option of options) {
  command.addOption(option.env(`FLOTILLA_SIGNALING_${option.name().toUpperCase().replaceAll('-', '_')}`));
}
const values = command.parse().opts<Limits & { host: string; port: number } & ExtraValues>();

try {
  const extras = await loadExtras(values);
  const server = await createSignalingServer({ ...values, iceServers: null, ...extras.options });
  // With a log, the server has reported this.
  const problem = values.logLevel === undefined ? originsProblem(values.allowedOrigins ?? null) : null;
  if (problem !== null) writeLines(process.stderr, `flotilla-signaling: ${problem}`);
  let closingAt: number | null = null;
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.on(signal, () => {
      if (closingAt === null) {
        closingAt = performance.now();
        console.log('The signaling server is closing; send the signal again to exit immediately');
        void server.close().then(() => process.exit(0));
        // Ignore an immediate repeat, because npx and service managers deliver the first signal twice.
      } else if (performance.now() - closingAt > sameSignalMs) process.exit(1);
    });
  }
  console.log(`The signaling server listens on ${server.url}`);
  if (values.iceServers === undefined) console.log(`Note: ${missingIceServers('--ice-servers')}`);
  await extras.started(server);
} catch (error) {
  const isUsage = error instanceof CommanderError || (error as SignalingServerError).code === 'INVALID_ARGUMENT';
  writeLines(process.stderr, `flotilla-signaling: ${error instanceof Error ? error.message : String(error)}`);
  process.exit(isUsage ? 2 : 1);
}
