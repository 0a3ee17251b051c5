// @ts-nocheck: test code
import { newReplica, TestLeader } from "../../../store/core/_harness.ts";
import { LIST_PREFIX, SET_PREFIX } from "../../../store/core/keys.ts";
import { operation } from "../../../store/core/operation.ts";
import { encodeCommand, isQuery } from "./commands.ts";
import { Collections } from "./partition.ts";
import { headerKeyOf } from "./records.ts";

export const LIST: string = headerKeyOf(`${LIST_PREFIX}l\0`, "key");
export const SET: string = headerKeyOf(`${SET_PREFIX}s\0`, "key");

/** One replica, whose leaders commit each change at once. */
export class TestPartition {
  readonly replica = newReplica();
  nowMs = 1_000;
  isFull = false;
  ids = { cluster: "cluster", count: 0, next: (): string => `id${++this.ids.count}` };
  core: Collections;
  tail;

  constructor() {
    this.failOver();
  }

  get now(): { monotonicMs: number; wallMs: number; expiryMs: number } {
    return { monotonicMs: this.nowMs, wallMs: this.nowMs, expiryMs: this.nowMs };
  }

  /** A new leader loads the entries. `between` runs after each slice. */
  failOver(between: () => void = () => {}): void {
    const { replica } = this;
    const assignment = { epoch: replica.epoch + 1, inSync: ["a"], minInSync: 1 };
    this.tail = new TestLeader(replica, assignment, this.nowMs).core.tail;
    this.core = new Collections(this.tail, this.ids, () => {});
    for (const _ of this.core.load()) between();
  }

  append(writes: unknown[]): void {
    this.tail.commit(this.tail.append(writes, this.nowMs).position);
  }

  grows(key: string, command: object): boolean {
    return this.core.grows(operation("call", key, encodeCommand(command)));
  }

  run(key: string, command: object): string {
    const sent = operation("call", key, encodeCommand(command));
    const { writes = [], result } = isQuery(command.type)
      ? { result: this.core.query(sent, this.now) }
      : this.core.call(sent, this.now, this.isFull);
    this.append(writes);
    return command.type === "add" ? result ?? "0" : result;
  }

  /** Deletes one slice of garbage, and returns its size. */
  sweep(): number {
    const keys = this.core.nextGarbage();
    this.append(keys.map((key) => [key, null]));
    return keys.length;
  }
}
