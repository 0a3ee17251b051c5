/**
 * The four modules that hold an application's data, behind one interface.
 *
 * @module
 */
import { Channels, Connection } from "../../../cluster/services/bullmq/api/connection.ts";
import { linkTo } from "../../../cluster/services/bullmq/api/link.ts";
import type { NewJob } from "../../../cluster/services/bullmq/core/add.ts";
import { FAILURE } from "../../../cluster/services/bullmq/core/failures.ts";
import { decodeBody, encodeBody } from "../../../cluster/services/bullmq/core/records.ts";
import { ClusterError } from "../../../cluster/coordination/errors.ts";
import { queue } from "../../../cluster/services/messaging.ts";
import { objects } from "../../../cluster/services/objects/objects.ts";
import type { Objects, Self } from "../../../cluster/services/objects/types.ts";
import { partitionOf, type Process } from "../process.ts";
import { BULLMQ_PARTITION } from "./invariants.ts";

export const KINDS = ["store", "queue", "objects", "bullmq"] as const;
export type Kind = typeof KINDS[number];

/** A store, a queue or a kind of objects, with one string under each key. */
export interface Holder {
  put(key: string, text: string): Promise<unknown>;
  get(key: string): Promise<string | undefined>;
  /** A task that is active stays. */
  delete(key: string): Promise<unknown>;
  partitionOf(key: string): number;
}

/** An object that stores strings. */
export interface Box {
  put(name: string, text: string): void;
  get(name: string): string | undefined;
  clear(): void;
  echo(text: string): string;
  repeat(text: string, count: number): string;
}

function boxOf({ storage }: Self): Box {
  return {
    put: (name, text) => storage.set(name, text),
    get: (name) => storage.get<string>(name),
    clear: () => storage.clear(),
    echo: (text) => text,
    repeat: (text, count) => text.repeat(count),
  };
}

/** A job as BullMQ's `Queue` sends it. */
export function jobOf(id: string, text: string, timestamp: number, opts: object = {}): NewJob {
  return { id, name: "job", body: encodeBody("job", opts, JSON.stringify(text)), timestamp };
}

/** The string that {@link jobOf} was given. */
export function dataOf(body: string): string {
  return JSON.parse(decodeBody(body).data);
}

/** The application on one member. */
export class Application {
  readonly process: Process;
  readonly boxes: Objects<Box>;
  readonly bullmq: Connection;

  constructor(process: Process) {
    this.process = process;
    this.boxes = objects(process.cluster, "box", boxOf);
    this.bullmq = new Connection(new Channels(linkTo(process.cluster)), false, () => {});
  }

  holder(kind: Kind, name: string): Holder {
    const { cluster } = this.process;
    switch (kind) {
      case "store": {
        const store = cluster.store<string>(name);
        return {
          put: (key, text) => store.set(key, text),
          get: (key) => store.get(key),
          delete: (key) => store.delete(key),
          partitionOf,
        };
      }
      case "queue": {
        const tasks = queue<string>(cluster, name);
        return {
          put: (id, text) => tasks.add(text, { id, attempts: 2, backoffMs: 20 }),
          get: async (id) => (await tasks.get(id))?.data,
          delete: (id) => tasks.remove(id),
          partitionOf,
        };
      }
      case "objects":
        return {
          put: (key, text) => this.boxes.get(key).put(name, text),
          get: (key) => this.boxes.get(key).get(name),
          delete: (key) => this.boxes.get(key).clear(),
          partitionOf,
        };
      case "bullmq":
        return this.#jobs(`bull:${name}`);
    }
  }

  #jobs(name: string): Holder {
    const { bullmq } = this;
    return {
      async put(id, text) {
        const [result] = await bullmq.call(name, "addJobs", [jobOf(id, text, 0)]);
        if (result === FAILURE.full) throw new ClusterError("full", `${name} is full`);
      },
      async get(id) {
        const job = await bullmq.call(name, "job", id, true);
        return job === null ? undefined : dataOf(job.body!);
      },
      delete: (id) => bullmq.call(name, "remove", id, false),
      partitionOf: () => BULLMQ_PARTITION,
    };
  }
}
