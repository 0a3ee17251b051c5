// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import type { MemberRuntime } from "../../../member/member_runtime.ts";
import { engineInternalsOf, internalsOf } from "../../../member/internals.ts";
import type { JoinOptions } from "../../../join.ts";
import { Cluster, ClusterError, memory } from "../../../mod.ts";
import type { MemberId } from "../../../coordination/core/state.ts";
import type { Host } from "../host.ts";
import { objects } from "../objects.ts";
import { objectsPart } from "../part.ts";
import type { Handlers, Objects, ObjectsOptions, Remote, Self } from "../types.ts";

/** One member of a {@link TestCluster}, without its objects. */
export interface TestMember {
  readonly name: string;
  readonly cluster: Cluster;
  readonly runtime: MemberRuntime;
  /** Sleeps on this member's clock, without advancing virtual time. */
  sleep(ms: number): Promise<void>;
}

/** One member of a {@link TestCluster}. */
export interface Member<T> extends TestMember, Objects<T> {
  readonly host: Host;
}

type Make<T> = (self: Self, base: TestMember) => (T & Handlers) | Promise<T & Handlers>;

/** Members with one kind of objects, in virtual time. Most tests are about the key `k`. */
export class TestCluster<T extends object> {
  readonly world: ReturnType<typeof memory> = memory();
  readonly members: Member<T>[] = [];
  readonly warnings: string[] = [];
  /** The initial owner of `k`, and two other members. */
  owner!: Member<T>;
  gateway!: Member<T>;
  third!: Member<T>;
  readonly #make: Make<T>;
  readonly #options: ObjectsOptions;

  constructor(make: Make<T>, options: ObjectsOptions = {}) {
    this.#make = make;
    this.#options = options;
  }

  /** `k`, through the gateway. */
  get k(): Remote<T> {
    return this.gateway.get("k");
  }

  get nowMs(): number {
    return this.gateway.runtime.wallMs();
  }

  async start(count = 3): Promise<this> {
    for (const index of range(count)) await this.join(`m${index}`);
    const { cluster } = this.members[0]!;
    await cluster.rebalance();
    await this.world.advance(3_000);
    await cluster.pauseRebalancing(86_400_000);
    // Not the first member: it is the controller, so its loss would add an election.
    this.owner = this.members.at(-1)!;
    this.gateway = this.members[0]!;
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
    const runtime = engineInternalsOf(cluster, "test").running("test");
    const sleep = (ms: number) =>
      new Promise<void>((resolve) => void runtime.clock.setTimer(ms, resolve));
    const base = { name, cluster, runtime, sleep };
    const kind = objects<T>(cluster, "thing", (self) => this.#make(self, base), this.#options);
    const member = { ...base, ...kind, host: internals.part("objects", objectsPart).host! };
    this.members.push(member);
    return member;
  }

  /** Hands `k` off to a member. */
  move(to: TestMember): Promise<void> {
    return this.gateway.cluster.transferLeadership("k", to.name);
  }

  /** Other keys of the partition of `k`. */
  keysInSamePartition(count: number): readonly string[] {
    const { cluster } = this.gateway;
    return range(count * 10 + 50).map((index) => `n${index}`)
      .filter((key) => cluster.partition(key) === cluster.partition("k")).slice(0, count);
  }

  /** Advances virtual time, also while calls are in flight. */
  advance(ms: number): Promise<void> {
    return internalsOf(this.gateway.cluster, "test").waiting(this.gateway.sleep(ms));
  }

  /** Lets time pass until a promise settles. */
  during<R>(promise: Promise<R>): Promise<R> {
    return internalsOf(this.gateway.cluster, "test").waiting(promise);
  }
}

/** Proposes a handoff of `k` through the gateway, or cancels it with `null`. */
export function setSuccessor(
  { gateway: { runtime, cluster } }: { readonly gateway: Pick<TestMember, "runtime" | "cluster"> },
  nextLeader: MemberId | null,
): Promise<unknown> {
  const partition = cluster.partition("k");
  const expectedVersion = runtime.state.partitions[partition]!.version;
  const changes = [{ partition, expectedVersion, nextLeader }];
  return runtime.propose({ type: "assign", changes, atMs: 0 });
}

/** 0, 1, … */
export function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}

/** A promise that never settles. */
export function never(): Promise<never> {
  return new Promise(() => {});
}

/** Asserts that a call rejects with a `ClusterError`. */
export async function assertFails(
  call: Promise<unknown>,
  reason: string,
  outcome: string,
): Promise<void> {
  const error = await assertRejects(() => call, ClusterError);
  assertEquals([error.reason, error.outcome], [reason, outcome]);
}
