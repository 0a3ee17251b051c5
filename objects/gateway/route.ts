import type { Failure } from "../failures.ts";
import { GATEWAY_TIMEOUT_MS, PATIENCE_MS, TICK_MS } from "../limits.ts";
import type { Message } from "../wire/messages.ts";
import type { Gate } from "./gateway.ts";
import type { OwnerEnd } from "./owner_connection.ts";
import type { Pending } from "./pending.ts";
import type { GateSocket } from "./socket.ts";
import { Waiting } from "./request_queue.ts";

/** Doubling from the first to the longest, these make fewer than 40 tries in 10 s. */
const FIRST_RETRY_MS = 5;
const LONGEST_RETRY_MS = 400;

/** The way from one gate to whoever owns one partition. Only gates route, so nothing can run in circles. */
export class Route {
  readonly gate: Gate;
  readonly partition: number;
  readonly waiting: Waiting;
  readonly sockets: Set<GateSocket> = new Set();
  owner: OwnerEnd | undefined;
  #phase: "detached" | "attaching" | "open" | "leaving" = "detached";
  /** Of the latest leader in the table. */
  #token: number | undefined;
  /** How many leaderships there have been up to that one, and up to the latest that knew of this gate. */
  #reigns = 0;
  #servedReigns = 0;
  /** The own session when an owner last spoke. */
  #servedSession = 0;
  #attempt = 0;
  #detachedMs = 0;
  #retryMs = FIRST_RETRY_MS;
  #cancelRetry: (() => void) | undefined;
  #hindrance: Failure = "noOwner";

  constructor(gate: Gate, partition: number) {
    this.gate = gate;
    this.partition = partition;
    this.waiting = new Waiting(gate.context.clock);
  }

  isServedBy(owner: OwnerEnd): boolean {
    return this.owner === owner && this.#isServed;
  }

  submit(pending: Pending): void {
    if (this.gate.isClosed) return pending.fail("notRunning");
    if (this.#phase === "open" && !this.owner!.link.isStalled) {
      this.#flush();
      this.owner!.send(pending);
    } else if (this.#phase === "leaving" && pending.beganMs !== undefined) {
      this.owner!.send(pending);
    } else if (this.waiting.add(pending)) this.look();
    else this.failed(pending, "overloaded");
  }

  withdraw(pending: Pending): void {
    this.waiting.delete(pending);
    this.owner?.abort(pending.id);
  }

  /** Passes on what a client did, if there is an owner to take it. */
  pass(message: Message): void {
    if (this.#phase === "open") this.owner!.link.send(message);
  }

  failed(pending: Pending, reason: Failure, mayHaveRun = false): void {
    pending.mayHaveRun ||= mayHaveRun;
    if (reason === "ownerLost" && pending.isRepeatable) return this.waiting.putBack(pending);
    this.gate.failures.add(reason);
    pending.fail(reason);
  }

  /** Follows the table. `isUrgent`: its leader has said that it begins. */
  look(isUrgent = false): void {
    const leader = this.gate.context.state.partitions[this.partition]?.leader;
    const isOther = leader?.token !== this.#token;
    if (isOther) {
      this.#reigns = this.gate.context.leaderships.countOf(this.partition);
      if (this.#mayHaveMissedReign) this.#loseSockets();
      this.#detach(false);
      this.#token = leader?.token;
      this.#retryMs = FIRST_RETRY_MS;
    }
    if (isOther || isUrgent) this.#stopRetry();
    if (leader === undefined || this.#phase !== "detached" || this.#cancelRetry) return;
    if (this.waiting.size + this.sockets.size === 0 || this.gate.isClosed) return;
    this.#phase = "attaching";
    const { link } = this.owner = this.gate.ownerOf(leader);
    for (const { id, target: { kind, key }, resends, data } of this.sockets) {
      link.send({ type: "socket", socket: id, kind, key, resends, data });
    }
    const { partition } = this;
    link.send({ type: "attach", partition, attempt: ++this.#attempt, token: leader.token });
  }

  receive(message: Message<"notMine" | "ready" | "leaving" | "released">, from: OwnerEnd): void {
    const { partition, attempt } = message;
    if (message.type === "released") from.link.send({ type: "confirm", partition, attempt });
    if (from !== this.owner || attempt !== this.#attempt) return;
    this.#hindrance = "noOwner";
    if (message.type !== "notMine") {
      this.#servedReigns = this.#reigns;
      this.#servedSession = this.gate.context.local.session;
    }
    if (message.type === "notMine" || message.type === "released") {
      this.#detach(message.type === "notMine" || message.isClean);
      return this.#retry();
    }
    this.#retryMs = FIRST_RETRY_MS;
    if (message.type === "leaving") {
      this.#phase = "leaving";
      return this.#flush(({ beganMs }) => beganMs !== undefined);
    }
    this.#phase = "open";
    for (const socket of this.sockets) socket.resend(from.link);
    this.#flush();
  }

  /** The link to the owner has ended. `hasNoObjects`: its member has declared none. */
  broken(hasNoObjects: boolean): void {
    this.#hindrance = hasNoObjects ? "unknownKind" : "noOwner";
    if (!hasNoObjects) this.#loseSockets(); // its `ready` may be lost, and what it sent them
    this.#detach(false);
    this.#retry();
  }

  /** `isCutOff`: this member has heard no majority for long, so its table may be old. */
  tick(nowMs: number, isCutOff: boolean): void {
    if (this.#unservedMs >= PATIENCE_MS) this.#loseSockets();
    if (this.waiting.size === 0) return;
    if (this.#phase === "open" && !this.owner!.link.isStalled) return this.#flush();
    const limitMs = isCutOff ? TICK_MS : PATIENCE_MS;
    for (const pending of this.waiting.take(({ sinceMs }) => nowMs - sinceMs! >= limitMs)) {
      this.failed(pending, isCutOff ? "noMajority" : this.#hindrance);
    }
  }

  close(): void {
    this.#detach(false);
    this.#stopRetry();
    for (const pending of this.waiting.take()) pending.fail("notRunning");
  }

  get #isServed(): boolean {
    return this.#phase === "open" || this.#phase === "leaving";
  }

  get #unservedMs(): number {
    return this.#isServed ? 0 : this.gate.context.clock.now() - this.#detachedMs;
  }

  /** An owner serves without the sockets of a gate that is late, or down; and a member that is down sees no tables. */
  get #mayHaveMissedReign(): boolean {
    const { holdsLease: holds, session } = this.gate.context.local;
    if (!holds || session !== this.#servedSession) return true;
    const wasSkipped = this.#reigns > this.#servedReigns + 1;
    return wasSkipped && (this.#unservedMs >= GATEWAY_TIMEOUT_MS / 2 || this.gate.hasJustWoken);
  }

  #flush(which?: (pending: Pending) => boolean): void {
    if (this.waiting.size === 0) return;
    for (const pending of this.waiting.take(which)) this.owner!.send(pending);
  }

  /** `isClean`: the owner has answered all that it began. */
  #detach(isClean: boolean): void {
    const { owner } = this;
    const wasServed = this.#isServed;
    this.owner = undefined;
    this.#phase = "detached";
    if (!wasServed) return;
    this.#detachedMs = this.gate.context.clock.now();
    if (!isClean) this.#loseSockets();
    for (const pending of owner!.pending.values()) {
      if (pending.target.route !== this) continue;
      owner!.abort(pending.id);
      if (isClean) this.waiting.putBack(pending);
      else this.failed(pending, "ownerLost", true);
    }
  }

  #loseSockets(): void {
    for (const socket of this.sockets) if (!socket.resends) this.gate.lose(socket);
  }

  #retry(): void {
    this.#cancelRetry = this.gate.context.clock.setTimer(this.#retryMs, () => this.look(true));
    this.#retryMs = Math.min(2 * this.#retryMs, LONGEST_RETRY_MS);
  }

  #stopRetry(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
  }
}
