import { assert, assertEquals } from "@std/assert";
import { eventually } from "../etcd/client/_harness.ts";
import type { Cluster } from "../../cluster.ts";

/** Writes to a store and checks all leaderships twenty times a second. */
export class Witness {
  /** Members that were reported down. */
  readonly downs: string[] = [];
  readonly #all: readonly Cluster[];
  readonly #wrong = new Set<string>();
  readonly #tokens: number[] = [];
  readonly #confirmed: string[] = [];
  #writing = 0;
  #count = 0;

  constructor(all: readonly Cluster[]) {
    this.#all = all;
    all[0]!.addEventListener("down", ({ detail }) => this.downs.push(detail.member.name));
    setInterval(() => {
      this.#tick();
      if (this.#writing < 4) this.#write();
    }, 50);
  }

  /** Waits for more acknowledged writes. */
  writes(): Promise<void> {
    const enough = this.#confirmed.length + 10;
    return eventually(() => assert(this.#confirmed.length >= enough, "writes do not go on"));
  }

  /** Checks for unique leaders, increasing tokens, progress, and no lost acknowledged write. */
  async check(): Promise<void> {
    await this.writes();
    const keys = [...this.#confirmed];
    assertEquals(await Promise.all(keys.map((key) => this.#all[0]!.store("s").get(key))), keys);
    assertEquals([...this.#wrong], []);
  }

  #tick(): void {
    for (const { id } of this.#all[0]!.partitions) {
      const [held, other] = this.#all.flatMap((one) => one.leadership(id) ?? []);
      if (held === undefined) continue;
      if (other !== undefined) this.#wrong.add(`two lead partition ${id}`);
      if (held.token < (this.#tokens[id] ?? 0)) this.#wrong.add(`the token of ${id} fell`);
      this.#tokens[id] = held.token;
    }
  }

  #write(): void {
    const key = `key ${++this.#count}`;
    this.#writing++;
    this.#all[this.#count % this.#all.length]!.store("s").set(key, key)
      .then(() => this.#confirmed.push(key), () => {}).finally(() => this.#writing--);
  }
}
