/** Open-loop calls on every process: a stalled call does not delay the next one. @module */
import { seeded } from "../../kit/pure/_harness_seeded.ts";
import type { Fleet, Machine } from "./fleet.ts";
import { type Call, type Event, SLOW_MS } from "./history.ts";
import { CLIENT } from "./schedule.ts";

const STORE = ["get", "get", "get", "set", "set", "cas", "increment"];
const MIXES: Readonly<Record<string, readonly string[]>> = {
  cluster: [...STORE, "object", "task", "lock"],
  client: [...STORE, "object", "task"],
  raft: STORE,
  node: [],
};
const KEY_COUNTS: Readonly<Record<string, number>> = {
  register: 128,
  increment: 16,
  object: 16,
  lock: 3,
  large: 128,
};
/** The outcomes by which `Cluster` and `RaftNode` promise that a call had no effect. */
const REJECTED = ["not-done", "not-proposed", "dropped"];
const DELIVERY_INTERVAL_MS = 500;

const familyOf = (op: string) => ["get", "set", "cas"].includes(op) ? "register" : op;

/** Makes the calls, and tracks which processes they fail on. */
export class Workload {
  /** Above 0, the mix includes writes of this size. */
  largeBytes = 0;
  readonly #fleet: Fleet;
  readonly #random: () => number;
  readonly #pending = new Set<Call>();
  readonly #lastValues = new Map<string, number>();
  /** When the newest delivered message or task was sent, by route. */
  readonly #deliveredMs = new Map<string, number>();
  #failed: Call[] = [];
  #timers: ReturnType<typeof setInterval>[] = [];
  #resumedMs = 0;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    this.#random = seeded(fleet.config.seed);
    fleet.onEvent = (event) => this.#recordDelivery(event);
  }

  resume(): void {
    const { kind, rate } = this.#fleet.setup;
    if (kind === "node") return;
    const every = (ms: number, pick: (machine: Machine) => readonly string[]) =>
      setInterval(() => {
        for (const machine of this.#fleet.serving) {
          for (const op of pick(machine)) void this.#call(machine, op);
        }
      }, ms);
    this.#resumedMs = performance.now();
    this.#timers = [
      every(1_000 / Number(rate), ({ name }) => {
        const mix = MIXES[name === CLIENT ? "client" : kind]!;
        return [
          this.largeBytes > 0 && this.#below(4) === 0 ? "large" : mix[this.#below(mix.length)]!,
        ];
      }),
      every(DELIVERY_INTERVAL_MS, (machine) => this.#deliveriesFrom(machine)),
    ];
  }

  pause(): void {
    for (const timer of this.#timers.splice(0)) clearInterval(timer);
  }

  /** Describes slow calls and deliveries among these processes, and failures since the last poll. */
  poll(machines: readonly Machine[]): string[] {
    const nowMs = performance.now();
    const slow = [...this.#pending].filter(({ startMs }) => nowMs - startMs > SLOW_MS);
    const calls = [...this.#failed.splice(0), ...slow]
      .filter(({ member }) => machines.some(({ name }) => name === member));
    const routes = this.#timers.length === 0
      ? []
      : machines.flatMap((from) =>
        this.#deliveriesFrom(from).flatMap((op) =>
          machines.filter(({ name }) => (name === CLIENT) === (op === "clientTask"))
            .map((to) => `${op} from ${from.name} to ${to.name}`)
        )
      );
    const dueMs = nowMs - SLOW_MS - DELIVERY_INTERVAL_MS;
    return [
      ...calls.map(({ op, member, error }) => `${op} on ${member}: ${error ?? "slow"}`),
      ...routes.filter((route) =>
        Math.max(this.#deliveredMs.get(route) ?? 0, this.#resumedMs) < dueMs
      )
        .map((route) => `${route}: not delivered`),
    ];
  }

  /** Reads every written key on every process, so that a lost write shows. @returns Whether all reads succeeded. */
  async readBack(): Promise<boolean> {
    const { history: { calls }, serving } = this.#fleet;
    const first = calls.length;
    const reads = new Map<string, string>();
    for (const { op, key } of calls) {
      if (op === "set" || op === "cas") reads.set(key, "get");
      if (op === "increment" || op === "object") reads.set(key, op);
    }
    const done = Promise.all(
      serving.flatMap((machine) => [...reads].map(([key, op]) => this.#call(machine, op, key))),
    );
    const started = calls.slice(first);
    await done;
    return started.every(({ outcome }) => outcome === "ok");
  }

  #deliveriesFrom({ name }: Machine): readonly string[] {
    const { kind, client } = this.#fleet.setup;
    if (kind !== "cluster" || name === CLIENT) return [];
    return client ? ["publish", "clientTask"] : ["publish"];
  }

  #recordDelivery(event: Event): void {
    if (!("value" in event)) return;
    const { op, member, startMs } = this.#fleet.history.calls[event.value - 1]!;
    const route = `${op} from ${member} to ${event.member}`;
    this.#deliveredMs.set(route, Math.max(startMs, this.#deliveredMs.get(route) ?? 0));
  }

  #below(limit: number): number {
    return Math.floor(this.#random() * limit);
  }

  /** A third of the calls contend for two keys. */
  #pickKey(family: string): string {
    return `${family}-${this.#below(this.#below(3) === 0 ? 2 : KEY_COUNTS[family] ?? 1)}`;
  }

  async #call(
    machine: Machine,
    op: string,
    key: string = this.#pickKey(familyOf(op)),
  ): Promise<void> {
    const { name: member, program } = machine;
    const { calls } = this.#fleet.history;
    const isRegister = familyOf(op) === "register";
    // Porcupine's search is exponential in the overlapping calls, and a backlog for a lock would
    // take seconds to drain after the cluster has recovered.
    const overlapping = [...this.#pending].filter((call) =>
      call.key === key && call.member === member
    );
    if ((isRegister || op === "lock") && overlapping.length >= 2) return;
    const request = {
      op,
      key,
      value: calls.length + 1,
      expect: this.#lastValues.get(key) ?? 0,
      bytes: this.largeBytes,
    };
    const call: Call = { ...request, member, startMs: performance.now(), outcome: "unknown" };
    calls.push(call);
    this.#pending.add(call);
    try {
      call.result = await program!.call(op, request);
      call.outcome = "ok";
      if (isRegister) this.#lastValues.set(key, call.result as number);
    } catch (error) {
      const { outcome, message } = Object(error);
      if (REJECTED.includes(outcome)) call.outcome = "not-done";
      call.error = program!.running ? message : "the process ended";
      this.#failed.push(call);
    }
    call.endMs = performance.now();
    this.#pending.delete(call);
    // A read just after a write is the likeliest to be stale.
    const reader = this.#fleet.serving[this.#below(this.#fleet.serving.length)];
    if (op === "set" && call.outcome === "ok" && reader) await this.#call(reader, "get", key);
  }
}
