import { assertEquals } from "@std/assert";
import type { TestPostgres } from "../../../cluster/coordination/postgres/_harness.ts";
import { eventually, Program, thisRuntime } from "../../../tests/support/program.ts";
import type { Remote } from "../../../tests/support/remote.ts";
import type { Acknowledged, functions } from "./member.ts";

export type Copy = Remote<typeof functions>;

export const LEASE_MS = 1_000;
const KINDS = 6;

/** The successive processes of one cluster, and all that they have acknowledged. Every other one connects through PgBouncer. */
export class Deployment {
  readonly server: TestPostgres;
  copies: readonly Copy[] = [];
  readonly #clusterName = crypto.randomUUID();
  readonly #acknowledged = new Map<string, Acknowledged>();
  readonly #verified = new WeakSet<Acknowledged>();
  #started = 0;
  #writers = 0;

  constructor(server: TestPostgres) {
    this.server = server;
  }

  /** Resolves when the new copies have joined. */
  async start(count: number, persist: boolean = true): Promise<readonly Copy[]> {
    const started = Array.from(
      { length: count },
      () =>
        new Program([...thisRuntime(), new URL("./member.ts", import.meta.url)], {
          env: {
            DATABASE_URL: this.#started++ % 2 === 0 ? this.server.url : this.server.bouncerUrl,
            CLUSTER_NAME: this.#clusterName,
            LEASE_MS: `${LEASE_MS}`,
            PERSIST: `${persist}`,
          },
          requestTimeoutMs: 60_000,
          onLine: (line) => {
            if (!line.startsWith("acknowledged ")) return;
            const one: Acknowledged = JSON.parse(line.slice(line.indexOf(" ")));
            this.#acknowledged.set(`${one[0]} ${one[1]}`, one);
          },
        }) as Copy,
    );
    this.copies = [...this.copies, ...started];
    await Promise.all(started.map((copy) => copy.call("health")));
    return started;
  }

  /** Starts the load, and resolves when each copy has completed a few calls of each kind. */
  async write(): Promise<void> {
    await Promise.all(
      this.copies.map((copy) =>
        eventually("calls of each kind succeed", async () => {
          const writer = `${++this.#writers}`;
          await copy.call("stopWriting");
          await copy.call("write", writer);
          return await copy.waitFor(
            "calls succeed",
            () => copy.out.split(`"${writer}",3]`).length > KINDS,
            5_000,
          );
        })
      ),
    );
  }

  async end(signal: NodeJS.Signals, copies: readonly Copy[] = this.copies): Promise<void> {
    this.copies = this.copies.filter((copy) => !copies.includes(copy));
    await Promise.all(copies.map((copy) => copy.end(signal)));
  }

  /** Waits until the health of every copy, as JSON, matches. */
  health(pattern: RegExp = /"reasons":\[\]/): Promise<void> {
    return eventually(`health matches ${pattern}`, async () => {
      for (const copy of this.copies) {
        const health = JSON.stringify(await copy.call("health"));
        if (!pattern.test(health)) throw new Error(health);
      }
      return true;
    });
  }

  /** Stops the load, and checks the acknowledged calls. Only tasks and alarms may take effect later. */
  async verify(which: "all" | "new" = "all"): Promise<string> {
    await Promise.all(this.copies.map((copy) => copy.call("stopWriting")));
    const all = [...this.#acknowledged.values()].filter((one) =>
      which === "all" || !this.#verified.has(one)
    );
    let missing = all;
    // On a busy machine the short lease can lapse, which fails a call. The first result counts.
    await eventually(
      "the data is read",
      async () => missing = await this.copies[0]!.call("missing", all),
    );
    assertEquals(missing.filter(([kind]) => kind !== "task" && kind !== "alarm"), []);
    await eventually("all tasks and alarms have run", async () => {
      assertEquals(missing = await this.copies[0]!.call("missing", missing), []);
      return true;
    });
    for (const one of all) this.#verified.add(one);
    return `none of ${all.reduce((sum, one) => sum + one[2], 0)} acknowledged calls is lost`;
  }
}
