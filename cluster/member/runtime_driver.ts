import type { Command } from "../coordination/core/commands.ts";
import { needsMigration } from "../coordination/core/migration.ts";
import {
  hasOnlyDurableReplica,
  memberOf,
  NO_STATE,
  type State,
} from "../coordination/core/state.ts";
import { describeFailure, SimulatedCrash, SupersededError } from "../coordination/faults.ts";
import type { Views } from "../coordination/view.ts";
import { runStep } from "../../kit/faults.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { assertPersistentAssignments } from "./handoff/provider_transfer.ts";
import type { MemberRuntime } from "./member_runtime.ts";
import { ClusterWarnings } from "./monitoring/cluster_warnings.ts";
import { EventFeed } from "./monitoring/events.ts";
import { healthChangeOf } from "./monitoring/member_health.ts";
import type { MemberRuntimeOptions } from "./runtime_options.ts";
import { haltMember } from "./shutdown/halt.ts";

/** Starts a member's components, passes state changes to them, and stops them. */
export class RuntimeDriver {
  /** Whether replay has caught up. Replayed states must have no side effects. */
  isCurrent: boolean = false;
  isClosed: boolean = false;
  /** The status of the last check. */
  healthStatus: string | undefined;
  /** The error with which a start that is still in progress fails, after a stop for a successor. */
  superseded: SupersededError | undefined;
  readonly runtime: MemberRuntime;
  readonly #views: Views;
  readonly #options: MemberRuntimeOptions;
  readonly #events = new EventFeed();
  readonly #warnings: ClusterWarnings;
  /** The latest committed state. Older than the visible one while the log is replayed. */
  #latest: State = NO_STATE;
  #halted: Promise<void> | undefined;

  constructor(runtime: MemberRuntime, views: Views, options: MemberRuntimeOptions) {
    this.runtime = runtime;
    this.#views = views;
    this.#options = options;
    this.#warnings = new ClusterWarnings(runtime);
  }

  /** Opens persistent storage and joins the cluster. Resolves once this member has a session. */
  async start(signal?: AbortSignal): Promise<void> {
    const { options, persistence, data, strategy, monitor, inventory } = this.runtime;
    assertPersistentAssignments(options);
    await persistence.open();
    if (data.database !== undefined) await data.database.open(signal);
    if (this.isClosed) throw new StoppedError("start");
    this.runtime.addressMonitor?.start();
    await strategy.start(signal);
    if (this.isClosed) return;
    monitor.start();
    inventory.traffic.start();
  }

  /** Stops the member after an error that leaves its state in doubt; see {@link haltMember}. */
  halt(error: unknown): void {
    const runtime = this.runtime;
    if (this.isClosed) return runtime.logger.error("an error occurred after closing", { error });
    this.isClosed = true;
    this.isCurrent = false;
    if (error instanceof SupersededError) this.superseded = error;
    runtime.failure = describeFailure(runtime.name, error);
    this.#halted = haltMember(runtime, error, () => {
      this.#closeParts();
      if (error instanceof SimulatedCrash) return;
      runtime.observe(() => this.#options.emit(healthChangeOf(runtime, runtime.health)));
    });
  }

  /** Stops all components. `returns`: the member expects to restart and keeps its membership. */
  async close(returns: boolean): Promise<void> {
    if (this.#halted !== undefined) return await this.#halted;
    const { calls, strategy, persistence, watchers } = this.runtime;
    this.isClosed = true;
    calls.stop();
    this.#closeParts();
    await strategy.close(returns || hasOnlyDurableReplica(this.#latest, strategy.member))
      .finally(() => persistence.close());
    watchers.end();
  }

  #closeParts(): void {
    const { pacer, monitor, requests, backups, clients, assignments, sender, data } = this.runtime;
    const { inventory: { traffic }, rpc, leaderships, failure, fail } = this.runtime;
    const observers = [pacer, monitor, this.#warnings, this.runtime.addressMonitor ?? []].flat();
    const parts = [...observers, requests, backups, traffic, clients, assignments, sender, data];
    // A halted member keeps its streams for its last messages.
    const streams = failure === undefined ? [rpc] : [];
    for (const part of [...parts, ...streams, leaderships]) runStep(() => part.close(), fail);
  }

  changed(state: State): void {
    const { observe, wallMs } = this.runtime;
    observe(() => this.#events.history.observe(state, Math.round(wallMs())));
    this.#latest = state;
    this.#applyLatest();
  }

  sessionChanged(): void {
    const runtime = this.runtime;
    if (runtime.strategy.session === 0) {
      this.isCurrent = false;
      // A session in another cluster can begin within this lease, and would revive its leaderships.
      runtime.leaderships.update(runtime.state);
    }
    runtime.application?.publish();
    this.#applyLatest();
    if (!this.isCurrent) return;
    runtime.leaderships.update(runtime.soleReplicas.forLeaderships(runtime.state));
    runtime.data.update(runtime.state);
    this.checkHealth();
  }

  /** Publishes the latest state, once replay has reached this member's current session. */
  #applyLatest(): void {
    const runtime = this.runtime, state = this.#latest;
    const { strategy, soleReplicas, observe } = runtime;
    if (this.isClosed || strategy === undefined) return;
    this.#observeQuorum();
    const own = memberOf(state, strategy.member)?.session?.number;
    this.isCurrent ||= own !== undefined && own === strategy.session && !needsMigration(state);
    if (!this.isCurrent || state === runtime.state) return;
    const view = runtime.view = this.#views.of(soleReplicas.forView(state), runtime.name);
    runtime.state = state;
    observe(() => {
      const events = this.#events.next({ state, view }, Math.round(runtime.wallMs()));
      for (const event of events) this.#options.emit(event);
    });
    runtime.leaderships.update(soleReplicas.forLeaderships(state));
    runtime.assignments.update(state);
    runtime.persistence.update(state, strategy.member);
    runtime.data.update(state);
    runtime.requests.update(state);
    observe(() => this.#warnings.update(state));
    const changes = soleReplicas.stalledMoveChanges(state);
    if (changes.length > 0) this.send({ type: "assign", changes, atMs: 0 });
    this.checkHealth();
    runtime.watchers.changedSoon();
  }

  /** Emits `healthChange` if the status changed. */
  checkHealth(): void {
    this.runtime.application?.publish();
    this.runtime.observe(() => {
      const { health } = this.runtime;
      this.#observeQuorum();
      const isChange = health.status !== this.healthStatus && this.isCurrent && !this.isClosed;
      this.healthStatus = health.status;
      if (isChange) this.#options.emit(healthChangeOf(this.runtime, health));
    });
  }

  #observeQuorum(): void {
    const { strategy: { hasQuorum, timing }, wallMs } = this.runtime;
    if (this.runtime.state !== NO_STATE) this.#events.outage.observe(hasQuorum, wallMs(), timing);
  }

  /** Proposes a command in the background. */
  send(command: Command): void {
    const { application, strategy, logger, fail } = this.runtime;
    runStep(() => application?.publish(), fail);
    strategy.propose(command).catch((error) => {
      if (error instanceof StoppedError) return;
      logger.error("a command was lost", { command: command.type, error });
    });
  }
}
