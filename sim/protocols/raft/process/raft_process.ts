import type { RaftEffect, RaftInput } from "../../../../raft/core/contract.ts";
import { decodeConfig } from "../../../../raft/core/group/config.ts";
import { RaftCore } from "../../../../raft/core/core.ts";
import type { Entry, Index, NodeId, SnapshotMeta, Term } from "../../../../raft/core/entry.ts";
import type { Message, SnapshotMessage } from "../../../../raft/core/message.ts";
import { type RaftSettings, raftSettings } from "../../../../raft/core/options.ts";
import type { RaftStatus } from "../../../../raft/core/status.ts";
import { ViolationError } from "../../../violation.ts";
import { Alarm } from "./alarm.ts";
import { Callers, type Reply } from "../callers.ts";
import { Changes } from "../change_situations.ts";
import { KeyValue } from "../key_value.ts";
import type { LogModel } from "./log_model.ts";
import { type Environment, type Machine, recordTruncation } from "./machine.ts";
import { ProcessDisk } from "./process_disk.ts";
import { Processor } from "./processor.ts";
import type { ObservedProcess, StepState } from "../rules.ts";

/** One incarnation of a node: the production core and log, a simulated disk and a state machine. */
export class RaftProcess implements ObservedProcess {
  readonly id: NodeId;
  readonly slot: number;
  readonly incarnation: string;
  readonly machine: Machine;
  readonly settings: RaftSettings;
  readonly registers = new KeyValue();
  lastStep: StepState;
  isDead = false;
  /** If positive, the process crashes after this many more effects. */
  effectsUntilCrash = 0;
  readonly #core: RaftCore;
  #status: RaftStatus | undefined;
  readonly #disk: ProcessDisk;
  readonly #callers: Callers;
  readonly #world: Environment;
  readonly #tasks: (() => void)[] = [];
  #isRunning = false;
  readonly #alarm: Alarm;
  #isTimeoutDue = false;
  readonly #processor: Processor<{ readonly nowMs: number; readonly commit: Index }>;
  #pages: (readonly Entry[])[] = [];
  #isApplying = false;
  #applied: Index;
  #snapshotAt: Index;
  #isTakingSnapshot = false;
  #restoring: SnapshotMeta | undefined;
  readonly #changes: Changes;
  #number = 0;
  readonly #claims = new WeakMap<Message, Term | undefined>();

  /**
   * Starts from the machine's persisted state.
   *
   * @throws {ViolationError} When durable data is missing or altered.
   */
  constructor(machine: Machine, options: Readonly<Record<string, unknown>>, world: Environment) {
    this.machine = machine;
    this.id = machine.id;
    this.slot = machine.slot;
    this.incarnation = `${machine.id}#${++machine.incarnations}`;
    this.#world = world;
    this.settings = raftSettings(options);
    const { simulation, count, ledger } = world;
    const capture = () => ({
      nowMs: machine.clock.localMs(simulation.now),
      commit: ledger.commit,
    });
    this.#processor = new Processor({ machine, simulation, count, capture });
    this.#callers = new Callers(this.id, this.registers, () => this.status.leader);
    this.#disk = this.#openDisk();
    const { recovered } = this.#disk;
    const { snapshot, hardState } = recovered;
    if (snapshot !== undefined) this.#restore(snapshot);
    this.#applied = this.#snapshotAt = snapshot?.index ?? 0;
    const commit = Math.max(hardState.commit, this.#applied);
    this.lastStep = { role: "follower", term: hardState.term, commit, applied: this.#applied };
    this.#core = new RaftCore({
      ...this.settings,
      id: this.id,
      recovered,
      random: world.simulation.random(`core:${this.incarnation}`),
      now: this.#processor.captured.nowMs,
    });
    this.#alarm = new Alarm(machine.clock, world.simulation, () => this.#timeout());
    this.#changes = new Changes(this.status, world);
    this.#alarm.set(this.#core.deadline);
    this.#disk.perform();
  }

  /** The log including all issued writes. */
  get issued(): LogModel {
    return this.#disk.issued;
  }

  /** The durable part of the log. */
  get durable(): LogModel {
    return this.#disk.durable;
  }

  /** The core's status, copied once per step. */
  get status(): RaftStatus {
    return this.#status ??= this.#core.status;
  }

  get isPaused(): boolean {
    return this.#processor.isPaused;
  }

  /** Queues all input until `resume()`. */
  pause(): void {
    this.#processor.pause();
  }

  resume(): void {
    this.#processor.resume();
  }

  /** Crashes the process immediately. */
  kill(): void {
    if (this.isDead) return;
    this.isDead = true;
    this.#processor.end();
    this.#disk.tear();
    this.#alarm.cancel();
    this.#callers.end();
  }

  /** Passes an external input to the core. */
  feed(input: RaftInput): void {
    this.#processor.enter(() => this.#run(() => this.#step(input)), input.type === "message");
  }

  /** Proposes a command. */
  propose(commands: readonly Uint8Array[], reply: (reply: Reply) => void): void {
    this.#processor.enter(() => {
      const proposal = ++this.#number;
      this.#callers.proposes(proposal, reply);
      this.#run(() => this.#step({ type: "propose", proposal, commands }));
    });
  }

  /** Proposes a configuration change. */
  change(input: Omit<Extract<RaftInput, { type: "changeConfig" }>, "proposal" | "type">): void {
    this.#processor.enter(() => {
      const proposal = ++this.#number;
      this.#run(() => this.#step({ type: "changeConfig", proposal, ...input }));
    });
  }

  /** Starts a linearizable read. */
  read(
    key: string,
    { byRound }: { readonly byRound: boolean },
    reply: (reply: Reply) => void,
  ): void {
    this.#processor.enter(() => {
      const read = ++this.#number;
      const { commit } = this.#processor.captured;
      this.#callers.reads(read, { key, reply, commit });
      this.#run(() => this.#step({ type: "readIndex", read, byRound }));
    });
  }

  /** Stores an inbound snapshot, reports the outcome to its sender and notifies the core. */
  received(message: SnapshotMessage, state: string, ended: (isKept: boolean) => void): void {
    this.#disk.receive({ meta: message.meta, state }, (isKept) => {
      ended(isKept);
      if (isKept) this.#run(() => this.#step({ type: "snapshotReceived", message }));
    });
  }

  /** Takes and stores a snapshot of the state machine. */
  takeSnapshot(): void {
    const index = this.#applied;
    const { status } = this;
    if (this.#isTakingSnapshot || index <= this.#snapshotAt || status.appliedIndex !== index) {
      return;
    }
    // Skip it if a newer snapshot is about to replace the state machine.
    if (status.isHalted || status.snapshotIndex >= index) return;
    this.#isTakingSnapshot = true;
    const meta = this.#core.snapshotMeta(
      index,
      `s${index}-${this.machine.incarnations}-${++this.#number}`,
    );
    this.#world.ledger.snapshots(this.id, meta);
    const state = this.registers.serialize();
    this.#snapshotAt = index;
    this.#later(this.machine.diskUs.sync * 2, () => {
      this.#isTakingSnapshot = false;
      if (this.status.snapshotIndex >= index) return;
      this.#disk.keep({ meta, state });
      this.#run(() => this.#step({ type: "snapshotTaken", meta }));
    });
  }

  /** Rearms the timer after a clock jump or rate change. */
  clockChanged(): void {
    this.#alarm.cancel();
    this.#alarm.set(this.#core.deadline);
  }

  /** Queues a timeout. Steps do not rearm the timer until it has been processed. */
  #timeout(): void {
    this.#isTimeoutDue = true;
    this.#processor.enter(() => {
      this.#isTimeoutDue = false;
      this.#run(() => this.#step({ type: "timeout" }));
    });
  }

  #openDisk(): ProcessDisk {
    const world = this.#world;
    const isDead = () => this.isDead;
    return new ProcessDisk(this.machine, world, {
      get isDead() {
        return isDead();
      },
      later: (us, task) => this.#later(us, task),
      run: (task) => this.#run(task),
      durable: (write) => world.rules.durable(this, write),
      act: (effect) => this.#act(effect),
      persisted: (token) => this.#step({ type: "persisted", token }),
      poisoned: () => {
        world.count("disk failed");
        if (this.lastStep.role === "leader") world.count("disk failed under a leader");
        world.died(this);
      },
    });
  }

  #later(us: number, task: () => void): void {
    const { simulation } = this.#world;
    simulation.at(simulation.now + Math.ceil(us), () => this.#processor.enter(task));
  }

  /**
   * Defers work triggered by a step until after its last effect, so writes start in token order.
   */
  #run(task: () => void): void {
    this.#tasks.push(task);
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      for (let next = this.#tasks.shift(); next !== undefined; next = this.#tasks.shift()) {
        if (!this.isDead) next();
      }
    } finally {
      this.#isRunning = false;
      this.#tasks.length = 0;
    }
    if (this.isDead) return;
    this.#disk.perform();
    if (!this.#isTimeoutDue) this.#alarm.set(this.#core.deadline);
  }

  #step(input: RaftInput): void {
    const effects = this.#core.step(input, this.#processor.captured.nowMs);
    this.#status = undefined;
    const world = this.#world;
    const { rules } = world;
    let dependent: RaftEffect[] | undefined;
    for (const effect of effects) {
      if (effect.type === "persist") {
        rules.checkWrite(this, effect);
        if (effect.truncateFrom !== undefined) {
          recordTruncation(this.machine, { atUs: world.simulation.now, from: effect.truncateFrom });
        }
        if (!this.issued.write(effect)) {
          throw new ViolationError(
            "log-contiguous",
            `${this.id} writes non-contiguous entries`,
          );
        }
      } else if (effect.type !== "send") rules.checkEffect(this, effect);
    }
    rules.stepped(this, input);
    for (const effect of effects) {
      if (this.effectsUntilCrash > 0 && --this.effectsUntilCrash === 0) {
        this.#world.count("crash between two effects");
        this.#world.died(this);
      }
      if (this.isDead) return;
      if (effect.type === "send" && effect.message.type === "appendReply") {
        // Capture the acknowledged term after all of this step's writes. Later steps may truncate
        // the log before the response is sent.
        this.#claims.set(effect.message, this.issued.term(effect.message.index));
      }
      if (effect.type === "persist") {
        dependent = this.#disk.write(effect);
      } else if (dependent !== undefined) dependent.push(effect);
      else this.#act(effect);
    }
    this.#disk.flush();
  }

  #act(effect: RaftEffect): void {
    const world = this.#world;
    switch (effect.type) {
      case "send":
        world.rules.checkSend(this, effect.message, this.#claims.get(effect.message));
        world.send(this, effect.message);
        break;
      case "apply":
        this.#pages.push(effect.entries);
        this.#apply();
        break;
      case "restore":
        this.#pages = [];
        this.#restoring = effect.meta;
        this.#later(world.applyUs, () => {
          // A newer snapshot has superseded this one.
          if (this.#restoring !== effect.meta) return;
          this.#restore(effect.meta);
          this.#run(() => this.#step({ type: "restored", index: effect.meta.index }));
          this.#callers.serve(this.#applied);
        });
        break;
      case "sendSnapshot": {
        const latest = this.machine.snapshots.findLast(({ meta }) =>
          meta.index >= effect.atLeast && meta.index <= this.status.commitIndex
        );
        if (latest !== undefined) {
          world.sendSnapshot(this, { node: effect.to, term: effect.term }, latest);
        } else {
          this.#later(1000, () => this.feed({ type: "snapshotSent", node: effect.to, ok: false }));
        }
        break;
      }
      case "compact":
        this.#disk.compact(effect.through);
        break;
      case "config":
        this.#changes.changed(effect, this);
        break;
      case "proposed":
        this.#callers.proposed(effect);
        break;
      case "rejected":
        this.#callers.rejected(effect);
        world.count(`rejected: ${effect.reason}`);
        break;
      case "readReady":
        this.#callers.readReady(effect);
        this.#callers.serve(this.#applied);
        break;
      case "readFailed":
        this.#callers.readFailed(effect);
        break;
      case "transferEnded":
        world.count(effect.ok ? "leadership transferred" : "transfer failed");
        break;
    }
  }

  #apply(): void {
    if (this.#isApplying) return;
    this.#isApplying = true;
    this.#later(this.#world.applyUs * this.#world.random(), () => {
      this.#isApplying = false;
      const page = this.#pages.shift();
      if (page === undefined) return;
      for (const entry of page) this.#applyOne(entry);
      this.#run(() => this.#step({ type: "applied", index: this.#applied }));
      this.#callers.serve(this.#applied);
      if (this.#pages.length > 0) this.#apply();
      if (this.#applied - this.#snapshotAt >= this.#world.snapshotEvery) this.takeSnapshot();
    });
  }

  #applyOne(entry: Entry): void {
    if (entry.index !== this.#applied + 1) {
      throw new ViolationError(
        "state-machine-safety",
        `${this.id} applies ${entry.index} after ${this.#applied}`,
      );
    }
    this.#applied = entry.index;
    const done = entry.kind === "command" ? this.registers.apply(entry.data) : undefined;
    this.#world.ledger.holds(this.id, entry.index, this.registers.digest);
    if (entry.kind === "config") {
      this.machine.storages.applied(decodeConfig(entry.data), entry.index);
    }
    if (this.#callers.applied(entry, done)) this.#world.count("proposal lost to another leader");
  }

  #restore(meta: SnapshotMeta): void {
    const stored = this.machine.snapshots.find(({ meta: { id } }) => id === meta.id);
    if (stored === undefined) {
      throw new ViolationError("snapshot-kept", `${this.id} has no snapshot ${meta.id}`);
    }
    this.registers.restore(stored.state);
    this.#world.ledger.holds(this.id, meta.index, this.registers.digest);
    this.#applied = this.#snapshotAt = meta.index;
    this.machine.storages.applied(meta.config, meta.configIndex);
    this.#callers.restored(meta.index);
  }
}
