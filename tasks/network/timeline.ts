/** A chart of a run with one column a second. @module */
import type { Machine } from "./fleet.ts";
import { type Call, SLOW_MS } from "./history.ts";

/** Collects samples of health, and draws them beside the calls. */
export class Timeline {
  readonly #health = new Map<string, string[]>();
  #seconds = 0;

  /** @param showsMembers Records the size of each view instead of the health. */
  sample(machines: readonly Machine[], nowMs: number, showsMembers: boolean): void {
    const second = this.#seconds = Math.floor(nowMs / 1_000);
    for (const { name, status } of machines) {
      if (!status) continue;
      const marks = this.#health.get(name) ?? [];
      const health = status.ready ? status.status[0]!.replace("h", ".") : "N";
      if ((marks[second] ?? ".") === ".") {
        marks[second] = showsMembers ? `${status.members}` : health;
      }
      this.#health.set(name, marks);
    }
  }

  draw(calls: readonly Call[]): string {
    const row = (title: string, mark: (second: number) => string | undefined) =>
      (title.padEnd(9) +
        Array.from({ length: this.#seconds }, (_, second) => mark(second) ?? " ").join(""))
        .trimEnd();
    const rows = [row("second", (second) => second % 10 === 0 ? `${second}`.padEnd(10) : "")];
    for (const [name, marks] of [...this.#health].sort()) {
      const own = calls.filter(({ member, op }) => member === name && op !== "publish");
      const begun = Object.groupBy(own, ({ startMs }) => Math.floor(startMs / 1_000));
      if (own.length > 0) {
        rows.push(row(`${name} calls`, (second) => begun[second] && ninths(begun[second])));
      }
      rows.push(row(`${name} health`, (second) => marks[second]));
    }
    return rows.join("\n");
  }
}

function ninths(calls: readonly Call[]): string {
  const bad = calls.filter(({ outcome, startMs, endMs }) =>
    outcome !== "ok" || endMs! - startMs > SLOW_MS
  );
  return `${Math.ceil(9 * bad.length / calls.length) || "."}`;
}
