import type { HistoryEvent } from "./history.ts";
import type { Argument, OperationKind, Result, Value } from "./operation.ts";

/** An operation in progress in a {@link Recorder}. */
export interface Recording {
  /** Position of the invocation in the history: the operation's id. */
  readonly id: number;
  /** Records a successful response; see {@link Result}. */
  ok(time: number, result?: Result): void;
  /** Records that the operation did not and will not take effect. */
  fail(time: number): void;
  /**
   * Records an unknown outcome (timeout, lost leadership). The client continues as a new process.
   */
  unknown(time: number): void;
}

/** Records a history. A client gets a new process number after each unknown outcome. */
export class Recorder {
  readonly #events: HistoryEvent[] = [];
  readonly #processes = new Map<string | number, number>();
  #nextProcess = 0;

  /** All events so far, in order. */
  get events(): readonly HistoryEvent[] {
    return this.#events;
  }

  /** Records an invocation. The client must have no other operation in progress. */
  invoke(
    client: string | number,
    f: OperationKind,
    key: string,
    argument: Argument,
    time: number,
  ): Recording {
    const process = this.#processes.get(client) ?? this.#nextProcess++;
    this.#processes.set(client, process);
    const id = this.#events.length;
    const common = { process, f, key };
    this.#events.push({ ...common, type: "invoke", value: argument, time });
    const returned = (event: Omit<HistoryEvent, "process" | "f" | "key">) => {
      this.#events.push({ ...common, ...event });
    };
    return {
      id,
      ok(time, result) {
        if (f === "cas" || f === "append") {
          const reported = result === undefined ? {} : { result };
          returned({ type: "ok", value: argument, time, ...reported });
        } else {
          returned({ type: "ok", value: f === "write" ? argument : result as Value, time });
        }
      },
      fail: (time) => returned({ type: "fail", value: argument, time }),
      unknown: (time) => {
        this.#processes.delete(client);
        returned({ type: "info", value: argument, time });
      },
    };
  }
}
