/**
 * Connects {@link Successors} to a member, and reports other generations that keep running.
 *
 * @module
 */
import { within } from "../../../kit/scheduling/clock_waits.ts";
import type { JsonRpc } from "../../../transport/rpc/json/json_rpc.ts";
import { type Hello, lineageOf } from "../core/bootstrap/hello.ts";
import { type OwnGeneration, Successors } from "../core/bootstrap/successors.ts";
import type { Timing } from "../core/timing.ts";
import { SupersededError } from "../faults.ts";
import type { MemberStorage } from "../storage/member_storage.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { RaftGroup } from "./group.ts";
import type { RaftIdentity } from "./identity.ts";
import { describeRival, RIVAL_TTL_MS } from "./rival_guard.ts";

/** Options of {@link GenerationGuard}. */
export interface GenerationGuardOptions
  extends Pick<StrategyOptions, "clock" | "logger" | "fail" | "raise"> {
  readonly identity: RaftIdentity;
  readonly stores: MemberStorage;
  readonly dir?: string | undefined;
  readonly timing: Timing;
  readonly rpc: JsonRpc;
  readonly contact: () => Pick<OwnGeneration, "hasQuorum" | "lastContactMs">;
  readonly dropLease: () => void;
  readonly halt: (error: Error) => void;
}

/** A member that stops waits this long for its disk and its peers. */
const STOP_TIMEOUT_MS = 1_000;
const RUNBOOK = 'see "A superseded member" in the runbook';

/** Keeps a member from serving beside its cluster's successor, and from losing data by joining it. */
export class GenerationGuard {
  readonly #options: GenerationGuardOptions;
  readonly #cores = new WeakMap<RaftGroup, Successors>();
  #rivalSinceMs = 0;
  #rivalSeenMs = -Infinity;

  constructor(options: GenerationGuardOptions) {
    this.#options = options;
  }

  /** Whether the member may have a session in its generation. */
  get isActive(): boolean {
    return this.#core?.isActive ?? true;
  }

  /** Cause and remedy while the member waits to join a successor. */
  get waiting(): string | undefined {
    if (this.isActive) return undefined;
    return `waits to join the cluster that recover() started in place of ${
      this.#options.identity.group!.cluster
    }: start its members, or ${RUNBOOK}`;
  }

  mayJoin(cluster: string): boolean {
    return this.#core?.mayJoin(cluster) ?? true;
  }

  /** Takes a peer's hello, or one that a stopping member has passed on. */
  observe(hello: Hello, isRelayed: boolean = false): void {
    const { identity: { group, member }, contact, clock, fail } = this.#options;
    const other = hello.cluster;
    if (group === undefined || other === undefined || other.id === group.cluster) return;
    const { commitIndex } = group.node.status;
    const own = { ...contact(), member, position: group.position, commitIndex };
    if (this.#core!.step({ own, other, isRelayed }, clock.now()).includes("stop")) {
      this.#stop(group, hello).catch(fail);
    } else if (
      own.hasQuorum && other.hasLeader && lineageOf(other.id) === lineageOf(group.cluster)
    ) {
      this.#reportRival(group, hello);
    }
  }

  get #core(): Successors | undefined {
    const { identity: { group }, stores } = this.#options;
    if (group === undefined) return undefined;
    const core = this.#cores.get(group) ?? new Successors({
      cluster: group.cluster,
      isDurable: stores.durable,
      mayRejoin: stores.mayRejoin === true,
    });
    this.#cores.set(group, core);
    return core;
  }

  async #stop({ cluster, state }: RaftGroup, hello: Hello): Promise<void> {
    const { identity, stores, dir, rpc, clock, logger, dropLease, halt } = this.#options;
    const remedy = stores.durable
      ? `${
        dir ?? "Its directory"
      } may hold writes that the new cluster lacks, and is kept: move it away and restart to join as an empty member, or ${RUNBOOK}`
      : "Restart this process to join as an empty member";
    const cause = `recover() has replaced its cluster ${cluster} by ${
      hello.cluster!.id
    }, which runs at ${hello.addr}. ${remedy}`;
    dropLease();
    const marked = stores.markSuperseded?.(cause).catch((error) =>
      logger.warn("the directory was not marked as superseded", { error })
    );
    // Some peers may not reach the successor.
    const relayed = state.members.filter(({ id }) => id !== identity.member).map(({ addr }) =>
      rpc.request(addr, { type: "superseded", cluster, hello }, { timeoutMs: STOP_TIMEOUT_MS })
    );
    await within(clock, STOP_TIMEOUT_MS, Promise.allSettled([marked, ...relayed]));
    halt(new SupersededError(cause));
  }

  /** Members of a lost generation claim a leader for a moment longer, so only a lasting claim counts. */
  #reportRival({ cluster }: RaftGroup, hello: Hello): void {
    const { clock, timing, raise } = this.#options;
    const nowMs = clock.now();
    if (nowMs - this.#rivalSeenMs > RIVAL_TTL_MS) this.#rivalSinceMs = nowMs;
    this.#rivalSeenMs = nowMs;
    if (nowMs - this.#rivalSinceMs < timing.recoveryMs) return;
    raise?.("split", describeRival("generation", cluster, hello), RIVAL_TTL_MS);
  }
}
