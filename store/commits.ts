import type { Command, PartitionChange } from "../coordination/core/commands.ts";
import type { Table } from "./core/change.ts";
import type { ReignEffect } from "./core/follower.ts";
import { partsOf } from "./tables.ts";

/** What a reign found out about a copy. */
export type Finding = Extract<ReignEffect, { readonly number: number }>;

/** Has findings committed, each once. Those of one turn go together: a member that dies is missed by many partitions. */
export class Commits {
  readonly #commit: (command: Command) => Promise<unknown>;
  readonly #defer: (act: () => void) => void;
  readonly #underWay = new Set<string>();
  readonly #changes = new Map<string, PartitionChange>();

  constructor(commit: (command: Command) => Promise<unknown>, defer: (act: () => void) => void) {
    this.#commit = commit;
    this.#defer = defer;
  }

  add(partition: number, finding: Finding, table: Pick<Table, "synced" | "behind">): void {
    const { type, number: on } = finding;
    const key = `${partition} ${on}`; // only one can follow on a number
    if (this.#underWay.has(key)) return;
    this.#underWay.add(key);
    if (type === "renumber") return this.#assign(key, { partition, on });
    const [member, added] = partsOf(finding.copy);
    if (type === "promote") {
      return void this.#send([key], { type: "copied", member, copies: [[partition, added]], on });
    }
    const synced = table.synced.map((copy) => partsOf(copy)[0]).filter((one) => one !== member);
    const behind = [member, ...table.behind.map((copy) => partsOf(copy)[0])];
    if (type === "demote") this.#assign(key, { partition, on, synced, behind, silent: true });
    else this.#assign(key, { partition, on, synced, gone: true });
  }

  #assign(key: string, change: PartitionChange): void {
    if (this.#changes.set(key, change).size > 1) return;
    this.#defer(() => {
      const changes = [...this.#changes.values()];
      const keys = [...this.#changes.keys()];
      this.#changes.clear();
      void this.#send(keys, { type: "assign", changes, atMs: 0 });
    });
  }

  async #send(keys: readonly string[], command: Command): Promise<void> {
    await this.#commit(command).catch(() => {}); // it is found out again
    for (const key of keys) this.#underWay.delete(key);
  }
}
