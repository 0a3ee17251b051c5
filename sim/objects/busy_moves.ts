import { MAX_HOLD_MS } from "../../cluster/services/objects/limits.ts";
import { objects } from "../../cluster/services/objects/objects.ts";
import type { Handlers, Objects, Self } from "../../cluster/services/objects/types.ts";
import { keyIn, partitionOf, PARTITIONS, type Process, sleep } from "../cluster/process.ts";
import type { Workload } from "../cluster/scenario.ts";
import type { ClusterWorld } from "../cluster/world.ts";
import { Client } from "./client.ts";

const KEY = "stock";
const RELAY_KEY = keyIn((partitionOf(KEY) + 1) % PARTITIONS, "relay");
const MAX_SHORT_MS = 700;
/** It outlasts a hold, and leaves time for another within `drainTimeoutMs`. */
const LONG_MS = 3_000;
const MAX_MOVE_MS = 3_000;
/** The time that the network and the handoff itself may add to a hold. */
const SLACK_MS = 600;

/** One unit of work. Times are those of the simulation. */
interface Order {
  readonly caller: string;
  readonly sequence: number;
  readonly sentMs: number;
  readonly workMs: number;
  /** Whether its handler calls its own object through another partition. */
  readonly callsBack: boolean;
}

interface Stock extends Handlers {
  reserve(order: Order): Promise<void>;
  callBack(): Promise<number>;
  token(): number;
}

/** Moves a partition whose handlers always overlap, once the faults have ended. */
export class BusyMoves implements Workload {
  readonly #world: ClusterWorld;
  readonly #stocks = new Map<Process, Objects<Stock>>();
  /** By caller, the number of orders whose handlers have started. */
  readonly #started = new Map<string, number>();
  #unfinished = 0;

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  attach(process: Process): void {
    const make = (self: Self) => this.#stockOf(self, process);
    this.#stocks.set(process, objects(process.cluster, "stock", make));
  }

  async finish(): Promise<string | undefined> {
    const world = this.#world;
    const processes = [...world.living.values()];
    const pick = () => processes[world.int(processes.length)]!;
    const { cluster } = pick();
    const to = cluster.replicas(KEY).find(({ name }) => name !== cluster.leader(KEY)?.name);
    if (to === undefined) return undefined;
    // The first call also waits for connections and activations, which would look like a hold.
    await Promise.all(processes.map((one) => this.#stocks.get(one)!.get(RELAY_KEY).callBack()));
    const stockAt = (process: Process) => this.#stocks.get(process)!.get(KEY);
    const [caller, poster] = [stockAt(pick()), stockAt(pick())];
    const client = await new Client().connect(stockAt(pick()));
    const post = async (order: Order) => {
      const init = { method: "POST", headers: { order: JSON.stringify(order) } };
      const { status } = await poster.fetch(new Request("http://localhost/", init));
      if (status !== 200) throw new Error(`status ${status}`);
    };
    let isBusy = true;
    const loads = Promise.all([
      this.#load("calls", (order) => caller.reserve(order), () => isBusy),
      this.#load("requests", post, () => isBusy),
      this.#load("messages", (order) => client.send(JSON.stringify(order)), () => isBusy),
    ]);
    await world.wait(MAX_SHORT_MS);
    const hasLong = world.chance(0.5);
    if (hasLong) {
      const order = { ...this.#order("long", 0), workMs: LONG_MS, callsBack: false };
      this.#send(order, () => caller.reserve(order));
      await world.wait(100);
    }
    world.report(`busy-moves ${KEY} to ${to.name}`);
    const startMs = world.time.nowMs;
    await cluster.transferLeadership(KEY, to.name);
    const movedMs = world.time.nowMs - startMs;
    isBusy = false;
    await loads;
    if (!hasLong && movedMs > MAX_MOVE_MS) return `busy move: it took ${Math.round(movedMs)} ms`;
    while (this.#unfinished > 0 && client.isOpen) await world.wait(100);
    return client.isOpen ? undefined : "busy move: it closed a socket";
  }

  async #load(
    caller: string,
    send: (order: Order) => unknown,
    isBusy: () => boolean,
  ): Promise<void> {
    for (let sequence = 0; isBusy(); sequence++) {
      const order = this.#order(caller, sequence);
      this.#send(order, () => send(order));
      await this.#world.wait(300 * this.#world.random());
    }
  }

  #order(caller: string, sequence: number): Order {
    const world = this.#world;
    const workMs = MAX_SHORT_MS * (0.6 + 0.4 * world.random());
    return { caller, sequence, sentMs: world.time.nowMs, workMs, callsBack: world.chance(0.3) };
  }

  #send({ caller }: Order, send: () => unknown): void {
    this.#unfinished++;
    Promise.resolve(send())
      .catch((error) => this.#world.fail(`busy move: one of the ${caller} failed: ${error}`));
  }

  #stockOf({ signal, storage, token }: Self, process: Process): Stock {
    const world = this.#world;
    const stocks = this.#stocks.get(process)!;
    const reserve = async ({ caller, sequence, sentMs, workMs, callsBack }: Order) => {
      if (sequence !== (this.#started.get(caller) ?? 0)) {
        world.fail(`held order: number ${sequence} of the ${caller} ran out of order`);
      }
      this.#started.set(caller, sequence + 1);
      const heldMs = Math.round(world.time.nowMs - sentMs);
      if (heldMs > MAX_HOLD_MS + SLACK_MS) world.fail(`long hold: an event waited ${heldMs} ms`);
      await sleep(process, workMs);
      if (callsBack) {
        const calledMs = world.time.nowMs;
        if (
          await stocks.get(RELAY_KEY).callBack() !== token || world.time.nowMs - calledMs > SLACK_MS
        ) {
          world.fail(`held handler: its call waited ${Math.round(world.time.nowMs - calledMs)} ms`);
        }
      }
      if (signal.aborted) world.fail("busy move: it aborted the signal of a running handler");
      storage.set(caller, sequence);
      this.#unfinished--;
    };
    return {
      reserve,
      callBack: () => stocks.get(KEY).token(),
      token: () => token,
      fetch: ({ headers }) => reserve(JSON.parse(headers.get("order")!)).then(() => new Response()),
      message: (_, text) => reserve(JSON.parse(text as string)),
    };
  }
}
