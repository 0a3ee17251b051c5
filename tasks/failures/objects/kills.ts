import { setTimeout as delay } from "node:timers/promises";
import { Streams } from "../../../kit/pure/prng.ts";
import { http } from "../../../tests/support/load.ts";
import { Fleet } from "./fleet.ts";
import { JOURNAL_KEEPS } from "./kinds.ts";
import { eventually } from "../../../tests/support/program.ts";

const JOURNALS = 8;

/** A journal's only writer, and the responses that it received. */
class Writer {
  readonly #path: string;
  /** In the order of the answers. */
  #responses: (readonly [position: number, id: number])[] = [];
  sent = 0;
  acknowledged = 0;

  constructor(key: number) {
    this.#path = `/journal/${key}`;
  }

  async write(port: number): Promise<void> {
    const id = ++this.sent;
    const answer = await http("POST", port, `${this.#path}?${id}`, { isAlone: true }).catch(() =>
      undefined
    );
    if (answer === undefined) return;
    this.#responses.push([Number(answer), id]);
    this.acknowledged++;
  }

  /** @throws {Error} When a write is lost, duplicated or partial. */
  async audit(port: number): Promise<void> {
    const responses = [...this.#responses];
    let text = "";
    await eventually("a journal is read", async () => text = await http("GET", port, this.#path));
    const { last = 0, ...entries } = JSON.parse(text) as Record<string, number>;
    const ids = Object.values(entries);
    const isKept = (position: number) => position > last - JOURNAL_KEEPS;
    const lost = responses.find(([position, id], i) =>
      (isKept(position) && entries[position] !== id) ||
      position >= (responses[i + 1]?.[0] ?? Infinity)
    );
    const wrong = (what: string) => new Error(`${this.#path}: ${what}: ${text}`);
    if (lost !== undefined) throw wrong(`write ${lost[1]} at position ${lost[0]} is lost`);
    if (new Set(ids).size < ids.length) throw wrong("a write is there twice");
    if (ids.length !== Math.min(last, JOURNAL_KEEPS)) throw wrong("a change is there in part");
    this.#responses = this.#responses.filter(([position]) => isKept(position));
  }
}

/** Kills members while journals are written, and reads all journals after each kill. One time in ten, two or all three die together. */
export async function kills(runtime: string, count: number, seed: number): Promise<string> {
  await using fleet = await Fleet.start({ runtime, leaseMs: 500, partitions: 8 });
  const streams = new Streams(seed);
  const [fate, load] = [streams.named("kills"), streams.named("load")];
  const writers = Array.from({ length: JOURNALS }, (_, key) => new Writer(key));
  const sum = (what: "sent" | "acknowledged") => writers.reduce((sum, one) => sum + one[what], 0);
  let [made, isOver, isBurst] = [0, false, false];
  const summary = () =>
    `${made} kills, ${sum("acknowledged")} of ${sum("sent")} writes acknowledged, none lost`;
  for (const writer of writers) {
    void (async () => {
      while (!isOver) {
        await writer.write(fleet.ports[Math.floor(load() * 3)]!);
        if (!isBurst) await delay(load() * 200);
      }
    })();
  }
  try {
    for (let round = 1; made < count; round++) {
      isBurst = true; // so that writes are in flight at the kill
      await delay(40 + fate() * 80);
      const first = Math.floor(fate() * 3);
      const length = Math.min(count - made, fate() < 0.9 ? 1 : 2 + Math.floor(fate() * 2));
      const victims = Array.from({ length }, (_, i) => (first + i) % 3);
      await Promise.all(victims.map((at) => fleet.servers[at]!.end()));
      isBurst = false;
      made += length;
      for (const at of victims) fleet.launch(at);
      await fleet.usages(); // all have started, and none has ended by itself
      await Promise.all(writers.map((writer) => writer.audit(fleet.ports[first]!)));
      if (round % 10 === 0) console.log(summary());
    }
    if (sum("acknowledged") === 0) throw new Error("no write was acknowledged");
    return summary();
  } catch (error) {
    const outputs = fleet.servers.map(({ output }) => output.slice(-2_000)).join("\n---\n");
    throw new Error(`after ${made} kills: ${error}\n${outputs}`);
  } finally {
    isOver = true;
  }
}
