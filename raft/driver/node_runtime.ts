/**
 * Wires a node's components together and routes the core's effects to them.
 *
 * @module
 */
import { claim } from "../../kit/pure/assert.ts";
import { Tally } from "../../kit/pure/tally.ts";
import { decodeConfig, emptyConfig } from "../core/group/config.ts";
import type { RaftInput } from "../core/contract.ts";
import type { RaftCore } from "../core/core.ts";
import { type DelegatedEffect, RaftDriver } from "./driver.ts";
import type { Entry, NodeId, SnapshotMeta } from "../core/entry.ts";
import type { OpenedLog } from "../log_store.ts";
import type { ResolvedRaftNodeOptions } from "../node/node_options.ts";
import { defaultRaftSettings } from "../core/options.ts";
import { CONTROL_PLANE, type ControlPlane } from "./control_plane.ts";
import { RaftTransport } from "../transport/raft_transport.ts";
import type { Forwarded } from "../wire/proposal_codec.ts";
import { Announcer } from "./announcer.ts";
import { readAppliedOnDisk } from "./applied_on_disk.ts";
import { Applier, type CommandResult } from "./applier.ts";
import { bootstrapChecksumOf, bootstrapLog, createCore } from "./core_adapter.ts";
import { Forwarding } from "./forwarding.ts";
import { GroupView } from "./group_view.ts";
import { ForwardedProposals } from "./forwarded_proposals.ts";
import { closeResources } from "./close_resources.ts";
import { MemberStorages } from "./member_storages.ts";
import { Proposals } from "./proposals.ts";
import { Reads } from "./reads.ts";
import { type KnownConfig, memberAsOf, removalOf } from "./removal.ts";
import { Snapshots } from "./snapshots.ts";
import { warnIfSlow } from "./slow_calls.ts";
import { TimedStore } from "./timed_store.ts";
import { wordOf } from "../../kit/pure/words.ts";
import { withSecret } from "./secret.ts";
import { microtask } from "../../kit/scheduling/microtask.ts";

/** A leadership transfer that a caller waits for. */
export interface PendingTransfer {
  readonly done: () => void;
  readonly failed: (reason: string) => void;
}

/** The internal components of a `RaftNode`. */
export class NodeRuntime<Result> {
  readonly options: ResolvedRaftNodeOptions<Result>;
  readonly core: RaftCore;
  readonly view: GroupView;
  readonly announcer: Announcer;
  readonly driver: RaftDriver;
  readonly storages: MemberStorages;
  readonly transport: RaftTransport;
  readonly proposals: Proposals<Result>;
  readonly reads: Reads;
  readonly applier: Applier<Result>;
  readonly snapshots: Snapshots;
  readonly forwarding: Forwarding<Result>;
  readonly forwardedProposals: ForwardedProposals<Result>;
  /** Role transitions, by new role. */
  readonly roles: Tally = new Tally();
  /** The error that halted the node. */
  failure: Error | undefined;
  /** Entries applied. */
  entriesApplied = 0;
  transfer: PendingTransfer | undefined;
  #state: "running" | "halted" | "closed" = "running";
  readonly #stopped = new AbortController();
  #token = 0;
  /** The configuration at the applied index. */
  #applied: KnownConfig;
  #closing: Promise<void> | undefined;
  #cancelDiscovery: () => void = () => {};

  private constructor(
    options: ResolvedRaftNodeOptions<Result>,
    opened: OpenedLog,
    applier: Applier<Result>,
  ) {
    const { id, clock, random, defer, electionTimeoutMs } = options;
    const feed = (input: RaftInput) => this.driver.feed(input);
    const token = () => ++this.#token;
    this.options = options;
    this.core = createCore(options, opened);
    this.view = new GroupView(this.core.status);
    this.announcer = new Announcer(options);
    this.#applied = opened.snapshot ?? { config: emptyConfig, configIndex: 0 };
    this.storages = new MemberStorages({
      known: opened.knownStorages,
      remember: (storages) => {
        const remembered = options.log.remember(storages);
        return warnIfSlow(options, "the log store's remember()", remembered, this.#stopped.signal);
      },
      failed: (error) =>
        this.announcer.refuse(
          "storage",
          `could not persist the members' storage IDs: ${wordOf(error)}`,
        ),
    }, this.view);
    this.transport = this.#createTransport(feed, opened);
    this.driver = new RaftDriver({
      core: this.core,
      clock,
      log: options.log,
      perform: (effect) => this.#perform(effect),
      persisting: ({ truncateFrom }) => {
        if (truncateFrom !== undefined) this.proposals.truncated(truncateFrom);
      },
      persisted: ({ snapshot }) => {
        if (snapshot !== undefined) this.snapshots.marked(snapshot);
      },
      halted: (error) => this.#halt(error),
    });
    this.proposals = new Proposals({
      ...options,
      feed,
      token,
      refusal: () => this.snapshots.refusal,
    });
    this.reads = new Reads({
      clock,
      defer: Reflect.get(options, CONTROL_PLANE) ? microtask : defer,
      feed,
      token,
      retryMs: electionTimeoutMs,
      maxPending: options.maxPendingReads,
    });
    this.reads.applied(applier.position.index); // no further entry may be applied soon
    this.applier = applier;
    this.snapshots = new Snapshots({
      id,
      clock,
      store: options.snapshots,
      timed: new TimedStore(options.snapshots, clock),
      log: options.log,
      applier,
      feed,
      send: (message, read) => this.transport.sendSnapshot(message, read),
      config: () => this.#applied,
      everyEntries: options.snapshotEntries,
      everyBytes: options.snapshotBytes,
      trailingEntries: options.trailingEntries,
      trailingBytes: defaultRaftSettings.trailingBytes, // the core uses this default
      lacks: (id, index) =>
        this.core.status.progress.some((peer) =>
          peer.id === id && peer.match < index && peer.silentMs < electionTimeoutMs &&
          !peer.isDeparting
        ),
      retained: options.retainedSnapshots,
      failed: (summary, error) =>
        this.announcer.failed(summary, error, this.snapshots.error !== undefined),
      stored: (meta, from) => this.announcer.emit("snapshot", { meta, from }),
    }, opened.snapshot);
    const randomPart = () => Math.floor(random() * 2 ** 52).toString(36).padStart(11, "0");
    this.forwarding = new Forwarding({
      clock,
      client: () => `~${randomPart()}-${randomPart()}`,
      committed: () => applier.position.index,
      firstRequest: Math.floor(random() * 2 ** 48),
      send: (to, request, data) => this.transport.forward(to, { type: "propose", request, data }),
      append: (pending) => this.proposals.add(pending),
      retryMs: electionTimeoutMs,
      maxPendingBytes: options.maxQueuedBytes,
    });
    this.forwardedProposals = new ForwardedProposals({
      ...options,
      view: this.view,
      add: (pending) => this.proposals.add(pending),
      reply: (to, reply) => this.transport.forward(to, reply),
      refuse: (reason, detail) => this.announcer.refuse(reason, detail),
    });
    this.#connect();
  }

  /**
   * Opens the stores, restores the state machine and starts. A failure closes the stores and the
   * transport.
   */
  static async open<Result>(
    options: ResolvedRaftNodeOptions<Result>,
  ): Promise<NodeRuntime<Result>> {
    const { log, snapshots, stateMachine, maxBatchCommands } = options;
    let runtime: NodeRuntime<Result> | undefined;
    try {
      const recovered = await warnIfSlow(
        options,
        "open() of the log store or the snapshot store",
        log.open(() => snapshots.open()),
      );
      const appliedOnDisk = await warnIfSlow(
        options,
        "the state machine's appliedIndexOnDisk()",
        readAppliedOnDisk(stateMachine, recovered),
      );
      const opened = await warnIfSlow(
        options,
        "the log store's persist()",
        bootstrapLog(options, recovered),
      );
      const applier = new Applier<Result>({
        clock: options.clock,
        defer: options.defer,
        stateMachine,
        appliedOnDisk,
        maxBatchCommands,
        unencodable: (error) => runtime!.announcer.unencodable(error),
        applied: (entries, results) => runtime!.#appliedEntries(entries, results),
        restored: (meta) => runtime!.#restored(meta),
        sessionApplied: (session, index, result) =>
          runtime!.forwarding.sessionApplied(session, index, result),
        onFailure: (cause) => runtime!.#halt(new Error("The state machine failed", { cause })),
      });
      const { snapshot } = opened;
      if (snapshot !== undefined) {
        const timed = new TimedStore(snapshots, options.clock);
        const restored = applier.begin(snapshot, () => timed.read(snapshot.id));
        await warnIfSlow(options, "the state machine's restore()", restored).finally(() =>
          timed.stop()
        );
      }
      runtime = new NodeRuntime(options, opened, applier);
      runtime.transport.serve();
      runtime.driver.start();
      runtime.#discoverStorageIds();
      return runtime;
    } catch (error) {
      await closeResources(options, options.clock);
      throw error;
    }
  }

  /** The reason the node is unavailable, if any. */
  get down(): "closed" | "halted" | undefined {
    return this.#state === "running" ? undefined : this.#state;
  }

  /** Stops the node and releases its resources. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    if (this.#state === "running") this.#stop("closed");
    this.view.end("closed");
    this.announcer.end();
    const { stateMachine, timeoutMs, clock } = this.options;
    // A write that outlived this node would be missing from the index that the next one reads.
    if (stateMachine.appliedIndexOnDisk !== undefined) await this.applier.settled(timeoutMs);
    const results = await closeResources({ ...this.options, transport: this.transport }, clock);
    if (this.failure !== undefined) return; // the store would only repeat its earlier error
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /** Fails all pending calls. Nothing is acknowledged afterwards. */
  #stop(reason: "closed" | "halted"): void {
    this.#state = reason;
    this.#stopped.abort();
    this.#cancelDiscovery();
    this.driver.stop();
    this.applier.close();
    this.snapshots.close();
    this.proposals.close(reason);
    this.forwarding.close(reason);
    this.reads.close(reason);
    this.transfer?.failed(reason);
    this.view.end(reason);
  }

  #halt(error: Error): void {
    if (this.#state !== "running") return;
    claim(error);
    claim(error.cause);
    this.failure = error;
    this.#stop("halted");
    this.options.logger.error("the Raft node halted", { id: this.options.id, error });
    void this.transport.close().catch(() => {});
    this.announcer.emit("halted", error);
    this.announcer.end();
  }

  /** Dials members until each storage ID is known, so that a later wipe can be detected. */
  #discoverStorageIds(): void {
    this.#cancelDiscovery();
    const { id, clock, electionTimeoutMs } = this.options;
    if (this.#state !== "running") return;
    this.storages.recordConnected(this.transport.storages());
    if (this.storages.unidentified(id).length === 0) return;
    this.#connect();
    this.#cancelDiscovery = clock.setTimer(electionTimeoutMs, () => this.#discoverStorageIds());
  }

  /**
   * Updates the transport's addresses. Voters stay connected; a learner is dialed only until its
   * storage ID is known.
   */
  #connect(): void {
    const { addresses, config } = this.view;
    const unidentified = this.storages.unidentified(this.options.id);
    this.transport.members(addresses, [
      ...config.voters,
      ...config.votersOutgoing,
      ...unidentified,
    ]);
  }

  #createTransport(feed: (input: RaftInput) => void, opened: OpenedLog): RaftTransport {
    const { options } = this;
    const controlPlane: ControlPlane | undefined = Reflect.get(options, CONTROL_PLANE);
    return new RaftTransport({
      transport: withSecret(options, this.announcer),
      clock: options.clock,
      random: options.random,
      ...(!controlPlane && { defer: options.defer }),
      cluster: options.clusterName,
      id: options.id,
      address: options.address,
      storage: opened.storageId,
      bootstrapChecksum: bootstrapChecksumOf(opened),
      announced: opened.knownStorages.flatMap(({ id, address }) =>
        address === undefined ? [] : [[id, address] as const]
      ),
      fallbacks: options.bootstrap?.map(({ id, address }) => [id, address] as const) ?? [],
      ...(options.transportLimits && { limits: options.transportLimits }),
      handlers: {
        message: (message) => {
          const grows = message.type === "append" && message.entries.length > 0;
          if (grows && this.snapshots.isLogFull) return;
          if (controlPlane?.accepts(message) !== false) feed({ type: "message", message });
        },
        forwarded: (from, forwarded) => this.#forwarded(from, forwarded),
        snapshot: (message) => this.snapshots.begin(message),
        snapshotReceived: (message) => this.snapshots.received(message),
        unreachable: (node, error) => {
          this.announcer.unreachable(node, error);
          controlPlane?.unreachable(node);
          feed({ type: "unreachable", node });
        },
        admit: (id, storageId, address) =>
          this.storages.admit(id, storageId, address).catch((error) => {
            controlPlane?.unwritable(error);
            throw error;
          }),
        memberAsOf: () => memberAsOf(options.id, { latest: this.view, applied: this.#applied }),
        removal: (id, asOf) => {
          // The leader still replicates to a departing member and needs its responses.
          if (this.core.status.progress.some((peer) => peer.id === id)) return undefined;
          return removalOf(id, asOf, { latest: this.view, applied: this.#applied });
        },
        refused: (reason, detail) => this.announcer.refuse(reason, detail),
        full: () => this.driver.full,
      },
    });
  }

  #perform(effect: DelegatedEffect): void {
    switch (effect.type) {
      case "send":
        this.transport.send(effect.message);
        break;
      case "apply":
        this.applier.push(effect.entries);
        break;
      case "restore":
        this.applier.restore(effect.meta, () => this.snapshots.open(effect.meta));
        break;
      case "sendSnapshot":
        void this.snapshots.send(effect);
        break;
      case "compact":
        void this.snapshots.compact(effect.through);
        break;
      case "proposed":
        this.proposals.proposed(effect.proposal, effect.firstIndex, effect.term);
        break;
      case "rejected":
        this.proposals.rejected(effect.proposal, effect.reason, effect.detail);
        break;
      case "readReady":
        this.reads.ready(effect.read, effect.index);
        break;
      case "readFailed":
        this.reads.refused(effect.read, effect.reason);
        break;
      case "role":
        this.#changeRole(effect);
        break;
      case "config":
        this.view.changeConfig(effect);
        this.storages.changed(effect.config, effect.index, this.transport.storages());
        this.#discoverStorageIds();
        this.#connect();
        this.announcer.emit("config", effect);
        break;
      case "transferEnded":
        if (effect.ok) this.transfer?.done();
        // A replaced transfer has already been failed.
        else if (effect.reason !== "replaced") this.transfer?.failed(effect.reason);
        break;
      case "refused":
        this.announcer.refuse(effect.reason, effect.detail);
        break;
      default:
        effect satisfies never;
    }
  }

  #changeRole(effect: Extract<DelegatedEffect, { type: "role" }>): void {
    const { role, term, leader } = effect;
    if (role !== this.view.role) this.roles.add(role);
    this.view.changeRole(effect);
    if (role === "leader") {
      this.forwarding.becameLeader();
    } else this.forwarding.leader(leader);
    if (leader !== undefined) this.reads.leaderKnown();
    this.options.logger.debug("role", { id: this.options.id, role, term, leader });
    this.announcer.emit("role", { role, term, leader });
  }

  #appliedEntries(
    entries: readonly Entry[],
    results: readonly (CommandResult<Result> | undefined)[],
  ): void {
    if (this.#state !== "running") return;
    const last = entries[entries.length - 1]!.index;
    let bytes = 0;
    for (const { kind, data, index } of entries) {
      bytes += data.length;
      if (kind === "config") {
        this.#configApplied({ config: decodeConfig(data), configIndex: index });
      }
    }
    this.entriesApplied += entries.length;
    this.driver.feed({ type: "applied", index: last });
    this.proposals.applied(entries, results as readonly (Result | undefined)[]);
    this.reads.applied(last);
    this.snapshots.applied(entries.length, bytes);
  }

  /**
   * Records an applied configuration. Members absent from it may have been re-added, so their
   * storage IDs are learned again.
   */
  #configApplied({ config, configIndex }: KnownConfig): void {
    this.#applied = { config, configIndex };
    this.storages.applied(config, configIndex);
    this.#discoverStorageIds();
  }

  #restored(meta: SnapshotMeta): void {
    if (this.#state !== "running") return;
    this.#configApplied(meta);
    this.snapshots.restored(meta);
    this.driver.feed({ type: "restored", index: meta.index });
    this.proposals.restored(meta.index);
    this.forwarding.restored();
    this.reads.applied(meta.index);
    this.announcer.watchers.changedSoon();
  }

  /** Handles a forwarded proposal, or the rejection of one that this node forwarded. */
  #forwarded(from: NodeId, forwarded: Forwarded): void {
    if (this.#state !== "running") return;
    if (forwarded.type === "proposeReply") {
      return this.forwarding.refused(forwarded.request, forwarded.reason);
    }
    this.forwardedProposals.take(from, forwarded);
  }
}
