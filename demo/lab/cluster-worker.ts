/** The player's client for the simulation worker. It sends one request at a time. */
import type { TraceRecord } from '../../toolkit/trace/records.ts';
import type { Answer, Reply, Request } from './protocol.ts';

/** @param take gets what has happened, in parts, before the answer; `left`: how many records are still to come */
export type Ask = (request: Request, take: (records: readonly TraceRecord[], left: number) => void) => Promise<Answer>;

export class ClusterWorker {
  readonly #worker: Worker;
  /** Each turn waits for the end of the one before. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(worker: Worker) {
    this.#worker = worker;
  }

  /** Runs `turn` after all earlier turns have ended, so that it can check whether its request is still wanted. */
  inTurn<Result>(turn: (ask: Ask) => Promise<Result>): Promise<Result> {
    const result = this.#last.then(() => turn(this.#ask));
    this.#last = result.catch(() => undefined);
    return result;
  }

  readonly #ask: Ask = (request, take) =>
    new Promise((resolve, reject) => {
      this.#worker.onmessage = ({ data }: MessageEvent<Reply>) => {
        if ('problem' in data) reject(new Error(data.problem));
        else if ('records' in data) take(data.records, data.left);
        else resolve(data.answer);
      };
      this.#worker.onerror = ({ message }) => reject(new Error(message));
      this.#worker.postMessage(request);
    });
}
