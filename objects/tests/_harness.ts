import { assertEquals, assertRejects } from "@std/assert";
import type { MemberRuntime } from "../../cluster/member_runtime.ts";
import { internalsOf } from "../../cluster/internals.ts";
import type { JoinOptions } from "../../cluster/join.ts";
import { Cluster, ClusterError, memory } from "../../cluster/mod.ts";
import type { Host } from "../host.ts";
import { objects } from "../objects.ts";
import { objectsPart } from "../part.ts";
import type { Handlers, Objects, ObjectsOptions, Remote, Self } from "../types.ts";

/** One member of a {@link Team}, without its objects. */
export interface Site {
  readonly name: string;
  readonly cluster: Cluster;
  readonly runtime: MemberRuntime;
  /** On its clock, without making time pass. */
  sleep(ms: number): Promise<void>;
}

/** One member of a {@link Team}. */
export interface Member<T> extends Site, Objects<T> {
  readonly host: Host;
}

type Make<T> = (self: Self, site: Site) => (T & Handlers) | Promise<T & Handlers>;

/** Members with one kind of objects, in virtual time. Most tests are about the key `k`. */
export class Team<T extends object> {
  readonly world: ReturnType<typeof memory> = memory();
  readonly members: Member<T>[] = [];
  readonly warnings: string[] = [];
  /** Who owned `k` at the start, and two others. */
  owner!: Member<T>;
  gate!: Member<T>;
  third!: Member<T>;
  readonly #make: Make<T>;
  readonly #options: ObjectsOptions;

  constructor(make: Make<T>, options: ObjectsOptions = {}) {
    this.#make = make;
    this.#options = options;
  }

  /** `k`, through the gate. */
  get k(): Remote<T> {
    return this.gate.get("k");
  }

  get nowMs(): number {
    return this.gate.runtime.wallMs();
  }

  async start(count = 3): Promise<this> {
    for (const index of range(count)) await this.join(`m${index}`);
    const { cluster } = this.members[0]!;
    await cluster.rebalance();
    await this.world.advance(3_000);
    await cluster.pauseRebalancing(86_400_000);
    // Not the first, which decides: its loss is an election besides.
    this.owner = this.members.at(-1)!;
    this.gate = this.members[0]!;
    this.third = this.members[1]!;
    await this.move(this.owner);
    await this.world.advance(100);
    return this;
  }

  async join(name: string, options: JoinOptions = {}): Promise<Member<T>> {
    const warn = (message: string, fields?: object) =>
      this.warnings.push(`${message} ${JSON.stringify(fields)}`);
    const logger = { debug() {}, info() {}, warn, error: warn };
    const cluster = await Cluster.join({
      name,
      coordination: this.world,
      partitions: 3,
      logger,
      ...options,
    });
    const internals = internalsOf(cluster, "test");
    const runtime = internals.running("test");
    const sleep = (ms: number) =>
      new Promise<void>((resolve) => void runtime.clock.setTimer(ms, resolve));
    const site = { name, cluster, runtime, sleep };
    const kind = objects<T>(cluster, "thing", (self) => this.#make(self, site), this.#options);
    const member = { ...site, ...kind, host: internals.part("objects", objectsPart).host! };
    this.members.push(member);
    return member;
  }

  /** Has another member own `k`. */
  move(to: Site): Promise<void> {
    return this.gate.cluster.transferLeadership("k", to.name);
  }

  /** Other keys of the partition of `k`. */
  neighbours(count: number): readonly string[] {
    const { cluster } = this.gate;
    return range(count * 10 + 50).map((index) => `n${index}`)
      .filter((key) => cluster.partition(key) === cluster.partition("k")).slice(0, count);
  }

  /** Lets time pass by so much, also while calls are under way. */
  pass(ms: number): Promise<void> {
    return internalsOf(this.gate.cluster, "test").waiting(this.gate.sleep(ms));
  }

  /** Lets time pass until a promise settles. */
  during<R>(promise: Promise<R>): Promise<R> {
    return internalsOf(this.gate.cluster, "test").waiting(promise);
  }
}

/** 0, 1, … */
export function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}

/** A promise that never settles. */
export function never(): Promise<never> {
  return new Promise(() => {});
}

/** That a call rejects with a `ClusterError`. */
export async function assertFails(
  call: Promise<unknown>,
  reason: string,
  outcome: string,
): Promise<void> {
  const error = await assertRejects(() => call, ClusterError);
  assertEquals([error.reason, error.outcome], [reason, outcome]);
}
