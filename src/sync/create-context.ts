/** Creates what the parts of a tracker, or of a failure's view, have in common. */
import { refusedRoleOf } from '../errors.ts';
import { callListener } from '../observable.ts';
import type { PageContext, SomeGroup, SomeOptions, SyncContext } from './context.ts';
import type { SyncEnvironment } from './environment.ts';
import { syncHost } from './sync-host.ts';
import { textsOf } from './english-texts.ts';
import type { SyncQuestion, AllTexts } from './texts.ts';
import type { NoticeAction } from './types.ts';
import { UserWatch } from './user-watch.ts';

type TextFunction = (...values: unknown[]) => unknown;

/** Returns the texts. A function of the application that throws or returns nothing falls back to English. */
function guardedTexts(options: SomeOptions, guarded: PageContext['guarded']): AllTexts {
  const english = textsOf({ ...options, texts: {} });
  const texts = textsOf(options);
  for (const [key, own] of Object.entries(options.texts ?? {})) {
    if (typeof own !== 'function') continue;
    const fallback = english[key as keyof AllTexts] as TextFunction;
    const text: TextFunction = (...values) => guarded(() => (own as TextFunction)(...values)) ?? fallback(...values);
    Object.assign(texts, { [key]: text });
  }
  if (options.texts?.roleForbids === undefined) return texts;
  const error = (given: unknown): string => {
    const role = refusedRoleOf(given);
    return role === null ? texts.error(given) : texts.roleForbids(role);
  };
  return { ...texts, error };
}

function wordingOf(question: string | SyncQuestion): Pick<NoticeAction, 'label' | 'confirm'> {
  if (typeof question === 'string') return { label: question };
  const [label] = question;
  return { label, confirm: { paragraphs: question.slice(1, -1), label: question.at(-1) ?? label } };
}

/** @param options returns the current options: the same object until they change */
export function createPageContext(
  options: () => SomeOptions,
  environment: SyncEnvironment,
  changed: () => void,
): PageContext {
  let cached: { readonly options: SomeOptions; readonly texts: AllTexts } | undefined;

  function guarded<Value>(call: () => Value): Value | undefined {
    let value: Value | undefined;
    callListener(environment.clock, () => void (value = call()), undefined);
    return value;
  }

  const context: PageContext = {
    environment,
    get options() {
      return options();
    },
    get texts() {
      const current = options();
      if (cached?.options !== current) cached = { options: current, texts: guardedTexts(current, guarded) };
      return cached.texts;
    },
    changed,
    guarded,
    action: (label, step, tone) => ({
      ...wordingOf(label),
      ...(tone && { tone }),
      async run(ticked) {
        try {
          // As an event handler, `run` receives an event.
          const failure = await step(Array.isArray(ticked) ? ticked : []);
          return typeof failure === 'string' ? failure : undefined;
        } catch (error) {
          return context.texts.error(error);
        } finally {
          changed();
        }
      },
    }),
  };
  return context;
}

/** The event is always deferred, so a part can listen to the signal even if the group has stopped already. */
function stopSignal(group: SomeGroup): AbortSignal {
  const running = new AbortController();
  group.on('stopped', () => running.abort());
  return running.signal;
}

/** Returns the context for one part. Node warns of a leak if a signal has more than ten listeners. */
export function withOwnSignal(context: SyncContext): SyncContext {
  return Object.create(context, { signal: { value: stopSignal(context.group) } }) as SyncContext;
}

export function createContext(
  group: SomeGroup,
  options: () => SomeOptions,
  environment: SyncEnvironment,
  changed: () => void,
): SyncContext {
  const context = Object.assign(createPageContext(options, environment, changed), {
    group,
    host: syncHost(group, environment),
    signal: stopSignal(group),
    state: () => (group.control.replica().member.components.machine.canPreview ? group.optimistic : group.state),
  });
  return Object.assign(context, { users: new UserWatch(context) });
}
