/** The player's client for the simulation worker. It sends one request at a time. */
import type { TraceRecord } from 'flotilla/devtools';
import type { Answer, Reply, Request } from './protocol.ts';

export class ClusterWorker {
  readonly #worker: Worker;
  /** Requests wait for the answer to the one before. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(worker: Worker) {
    this.#worker = worker;
  }

  /** @param take gets what has happened, in parts, before the answer; `left`: how many records are still to come */
  ask(request: Request, take: (records: readonly TraceRecord[], left: number) => void): Promise<Answer> {
    const answer = this.#last.then(
      () =>
        new Promise<Answer>((resolve, reject) => {
          this.#worker.onmessage = ({ data }: MessageEvent<Reply>) => {
            if ('problem' in data) reject(new Error(data.problem));
            else if ('records' in data) take(data.records, data.left);
            else resolve(data.answer);
          };
          this.#worker.onerror = ({ message }) => reject(new Error(message));
          this.#worker.postMessage(request);
        }),
    );
    this.#last = answer.catch(() => undefined);
    return answer;
  }
}
