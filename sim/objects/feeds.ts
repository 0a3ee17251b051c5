import type { Prng } from "../../kit/pure/prng.ts";
import { objects } from "../../cluster/services/objects/objects.ts";
import type { Handlers, Objects, Self } from "../../cluster/services/objects/types.ts";
import { type Process, sleep, TIMES } from "../cluster/process.ts";
import type { Workload } from "../cluster/scenario.ts";
import type { ClusterWorld } from "../cluster/world.ts";
import { Client } from "./client.ts";

/** Tickers and agents share it, so that they move together. */
const KEY = "feed";
const PUSH_INTERVAL_MS = 500;
/** Lost sockets close over 5 s, and a failed activation is retried with backoff. */
const MAX_SILENCE_MS = 15_000;

/** An object that awaits a slow service. */
interface Agent extends Handlers {
  /** Returns whether `self.signal` stayed unaborted. */
  ask(ms: number): Promise<boolean>;
  /** Starts an alarm that sets itself again before its slow work, until the faults end. */
  poll(): void;
}

interface Application {
  readonly agents: Objects<Agent>;
  /** One kind for each value of the option `sockets`. */
  readonly tickers: readonly Objects<Handlers>[];
  /** The latest client of each kind. */
  readonly listeners: Client[];
}

/** Objects with slow handlers, alarms that set themselves, and clients that only listen. */
export class Feeds implements Workload {
  readonly #world: ClusterWorld;
  readonly #applications = new Map<Process, Application>();
  #faultsEnded = false;
  #onAsk = (): void => {};

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  attach(process: Process): void {
    const { cluster } = process;
    this.#applications.set(process, {
      agents: objects(cluster, "agent", (self) => this.#agentOf(self, process)),
      tickers: (["close", "resend"] as const).map((sockets) =>
        objects(cluster, `ticker ${sockets}`, (self) => tickerOf(self, process), {
          sockets,
          idleMs: Infinity,
        })
      ),
      listeners: [],
    });
  }

  async run(process: Process, random: Prng): Promise<void> {
    const agent = this.#applications.get(process)!.agents.get(KEY);
    this.#world.call(process, "listen", () => this.#listen(process));
    while (!this.#faultsEnded && !process.closing) {
      const isPoll = random() < 0.5;
      this.#world.call(process, "feed", () => isPoll ? agent.poll() : agent.ask(random() * 3_000));
      await sleep(process, 3_000 + random() * 6_000);
    }
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  async finish(): Promise<string | undefined> {
    return await this.#checkListeners() ?? await this.#checkMove() ?? await this.#checkListeners();
  }

  #agentOf({ alarm, signal, storage }: Self, process: Process): Agent {
    const poll = () => alarm("poll", new Date(process.sim.wallMs() + 200));
    let runningAlarms = 0;
    return {
      poll,
      ask: async (ms) => {
        this.#onAsk();
        await sleep(process, ms);
        storage.set("asked", ms);
        return !signal.aborted;
      },
      alarm: async () => {
        if (this.#faultsEnded) return;
        if (++runningAlarms > 1) this.#world.fail("alarm overlap: a handler runs beside itself");
        poll();
        await sleep(process, 800);
        runningAlarms--;
      },
    };
  }

  async #listen(process: Process): Promise<void> {
    const { tickers, listeners } = this.#applications.get(process)!;
    for (const [index, kind] of tickers.entries()) {
      if (!listeners[index]?.isOpen) listeners[index] = await new Client().connect(kind.get(KEY));
    }
  }

  /** Every client must receive another message, unless its socket closes. */
  async #checkListeners(): Promise<string | undefined> {
    const world = this.#world;
    const clients = [...world.living.values()]
      .flatMap((process) => this.#applications.get(process)!.listeners);
    for (const { received } of clients) received.length = 0;
    const untilMs = world.time.nowMs + MAX_SILENCE_MS;
    while (clients.some(({ isOpen, received }) => isOpen && received.length === 0)) {
      if (world.time.nowMs >= untilMs) {
        return "silent listener: its socket is open, and gets nothing";
      }
      await world.wait(PUSH_INTERVAL_MS);
    }
    world.count("listeners", clients.filter(({ isOpen }) => isOpen).length);
  }

  /** A call that runs when a move is requested must succeed, since it ends within the bound. */
  async #checkMove(): Promise<string | undefined> {
    const world = this.#world;
    const process = [...world.living.values()][world.int(world.living.size)]!;
    const { cluster } = process;
    await cluster.rebalance();
    await this.#listen(process);
    const to = cluster.replicas(KEY).find(({ name }) => name !== cluster.leader(KEY)?.name);
    if (to === undefined) return undefined;
    const began = new Promise<void>((resolve) => this.#onAsk = resolve);
    const call = this.#applications.get(process)!.agents.get(KEY)
      .ask(world.random() * TIMES.drainTimeoutMs).catch(String);
    await Promise.race([began, call]);
    world.report(`slow-moves ${KEY} to ${to.name}`);
    await cluster.transferLeadership(KEY, to.name);
    const outcome = await call;
    return outcome === true ? undefined : `slow call: ${outcome || "a move aborted its signal"}`;
  }
}

/** Starts an object that pushes from a timer. */
function tickerOf({ sockets, signal }: Self, process: Process): Handlers {
  const push = () => {
    for (const socket of sockets) if (!signal.aborted) socket.send("tick");
    if (!signal.aborted) sleep(process, PUSH_INTERVAL_MS).then(push);
  };
  push();
  return { open() {} };
}
