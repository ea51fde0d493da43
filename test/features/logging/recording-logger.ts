import type { LogFields, Logger } from '../../../src/index.ts';

/** A logger whose methods, like those of pino, work only if they are called on the object. */
export class RecordingLogger implements Logger {
  readonly events: (LogFields & { readonly level: string; readonly message: string })[] = [];

  get names(): string[] {
    return this.events.map(({ event }) => event);
  }

  /** Returns the events with this name. */
  all(name: string): readonly LogFields[] {
    return this.events.filter(({ event }) => event === name);
  }

  debug(fields: LogFields, message: string): void {
    this.events.push({ ...fields, level: 'debug', message });
  }

  info(fields: LogFields, message: string): void {
    this.events.push({ ...fields, level: 'info', message });
  }

  warn(fields: LogFields, message: string): void {
    this.events.push({ ...fields, level: 'warn', message });
  }

  error(fields: LogFields, message: string): void {
    this.events.push({ ...fields, level: 'error', message });
  }
}
