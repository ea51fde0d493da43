/** A link in a notice, with the buttons that copy, share and download it. It is only ever in memory. */
import type { SyncContext } from '../context.ts';
import type { NoticeAction, SyncNotice } from '../types.ts';

type Way = 'copy' | 'share' | 'download';

/** A personal link is shown only once, so a mistake in `linkAddress` must not lose it. */
function addressOf(context: SyncContext, link: string): string {
  const { environment, options, group } = context;
  const { outlets } = environment;
  if (outlets === undefined) return link;
  return context.guarded(() => outlets.addressOf(link, options.linkAddress?.(group.id))) ?? outlets.addressOf(link);
}

/** The characters of a group's name that fit into a file's name of 255 bytes, beside `linkFileName`. */
const maxFileNameLength = 40;

/** Names the group, because a user has one link for each. Another user may have chosen that name. */
function fileOf({ host, texts }: SyncContext, address: string): [name: string, content: string] {
  const title = (host.groupName() ?? '').replaceAll(/[\s\p{Cc}\p{Bidi_Control}]+/gu, ' ').trim();
  const words = title.split(/[ "*/:<>?\\|]+/).join(' ');
  const suffix = Array.from(words).slice(0, maxFileNameLength).join('').trim();
  const name = [texts.linkFileName, suffix].filter(Boolean).join(' - ');
  return [`${name}.txt`, `${[title, texts.linkFile, address].filter(Boolean).join('\n\n')}\n`];
}

export class ShownLink {
  readonly #context: SyncContext;
  readonly #address: string;
  readonly #kind: 'personal' | 'invite';
  #exported: Way | null = null;

  constructor(context: SyncContext, link: string, kind: 'personal' | 'invite') {
    this.#context = context;
    this.#address = addressOf(context, link);
    this.#kind = kind;
  }

  notice(id: string, lead: string, done: NoticeAction): SyncNotice {
    const text = this.#exported === null ? lead : `${lead} ${this.#context.texts.linkExported(this.#exported)}`;
    return { id, kind: 'people', text, quote: this.#address, actions: [...this.#actions(), done] };
  }

  #actions(): NoticeAction[] {
    const { outlets } = this.#context.environment;
    if (outlets === undefined) return [];
    const address = this.#address;
    const actions = [this.#action('copy', () => outlets.copy(address))];
    if (outlets.share !== undefined) actions.push(this.#action('share', () => outlets.share?.(address)));
    if (this.#kind === 'invite') return actions;
    const download = (): void => outlets.download(...fileOf(this.#context, address));
    return [...actions, this.#action('download', download)];
  }

  #action(way: Way, step: () => unknown): NoticeAction {
    const context = this.#context;
    return context.action(context.texts.exportLink(way), async () => {
      try {
        if ((await step()) !== false) this.#exported = way;
        return undefined;
      } catch {
        return context.texts.linkNotExported;
      }
    });
  }
}
