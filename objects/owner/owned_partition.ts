import type { PartitionData } from "../../store/partition_data.ts";
import { DRAIN_MS, GATEWAY_TIMEOUT_MS } from "../limits.ts";
import { Alarms } from "./alarms.ts";
import type { ObjectEvent } from "./event.ts";
import type { GateEnd } from "./gateway_connection.ts";
import type { Life } from "./activation.ts";
import type { Owner } from "./owner.ts";
import { ReignGates } from "./attached_gateways.ts";
import { Slot } from "./slot.ts";
import { type Address, idOf } from "./slot_id.ts";

/** The age of a request does not count its time on the network. */
const AGE_SLACK_MS = 100;

/** The objects of one partition, for as long as this member leads it without a break. */
export class OwnedPartition {
  readonly owner: Owner;
  readonly partition: number;
  readonly token: number;
  readonly gates: ReignGates = new ReignGates(this);
  readonly alarms: Alarms;
  phase: "beginning" | "serving" | "leaving" | "over" = "beginning";
  /** Once it can be read and written. */
  data: PartitionData | undefined;
  /** Objects with a handler or a change under way. */
  busy: number = 0;
  /** When it began to leave. */
  leftMs: number = Infinity;
  readonly #slots = new Map<string, Slot>();
  #opensData = false;
  #look: (() => void) | undefined;

  constructor(owner: Owner, partition: number, token: number) {
    this.owner = owner;
    this.partition = partition;
    this.token = token;
    this.alarms = new Alarms(this);
  }

  get lives(): readonly Life[] {
    return [...this.#slots.values()].flatMap(({ life }) => life ?? []);
  }

  /** From its beginning until the next owner may begin. */
  async run(): Promise<void> {
    const { owner, gates } = this;
    if (owner.context.data.isStored(this.partition)) this.openData();
    const awaited = owner.census.take(this.partition, () => this.look());
    const isWhole = () => awaited.values().every((member) => gates.hasMember(member));
    await this.#until(() => this.phase !== "beginning" || isWhole(), GATEWAY_TIMEOUT_MS);
    if (this.phase === "beginning") {
      this.phase = "serving";
      gates.tell("ready");
      this.#advance();
    }
    await this.#until(() => this.phase !== "serving");
    if (this.holds()) await this.#drain();
    if (!this.holds()) return;
    if (this.lives.length > 0) owner.counts.moves++;
    this.#end(true);
    await this.#until(() => gates.size === 0, GATEWAY_TIMEOUT_MS);
  }

  /** Whether this member may act for the partition now. If the lease is over, everything is dropped. */
  holds(): boolean {
    if (this.phase === "over") return false;
    if (this.owner.context.leaderships.tokenOf(this.partition) === this.token) return true;
    this.drop();
    return false;
  }

  admits(gate: GateEnd, { beganMs = Infinity }: ObjectEvent): boolean {
    if (!this.gates.has(gate)) return false;
    return this.phase === "serving" ||
      (this.phase === "leaving" && beganMs <= this.leftMs + AGE_SLACK_MS);
  }

  slot(address: Address): Slot {
    const id = idOf(address);
    let slot = this.#slots.get(id);
    if (slot === undefined) this.#slots.set(id, slot = new Slot(this, address));
    return slot;
  }

  forget(slot: Slot): void {
    const id = idOf(slot);
    if (this.#slots.get(id) === slot) this.#slots.delete(id);
  }

  /** Gets {@link data}. A partition whose objects never ask for it stays without data, and moves without a copy. */
  openData(): void {
    if (this.#opensData) return;
    this.#opensData = true;
    void this.owner.context.data.lead(this.partition, this.token).then((data) => {
      if (data === undefined) return this.drop();
      if (this.phase === "over") return;
      this.data = data;
      this.alarms.load(data);
      this.#advance();
    });
  }

  /** The leadership is asked back, or over. */
  leave(): void {
    if (!this.holds() || this.phase === "leaving") return;
    if (this.phase === "beginning") this.#end(true);
    else {
      this.phase = "leaving";
      this.leftMs = this.owner.clock.now();
      this.alarms.stop();
      this.gates.tell("leaving");
      for (const slot of this.#slots.values()) {
        slot.refuse("moving", ({ event }) => !event.isNested);
        slot.life?.abort();
      }
    }
    this.look();
  }

  /** Ends at once, without `stop`: nothing can be saved any more. */
  drop(): void {
    if (this.phase !== "over") this.#end(this.phase === "beginning");
  }

  /** An object is not busy any more. */
  rested(): void {
    if (--this.busy === 0 && this.phase === "leaving") this.look();
  }

  /** Something that it may wait for has happened. */
  look(): void {
    this.#look?.();
  }

  async #drain(): Promise<void> {
    const { owner } = this;
    const restMs = () => this.leftMs + DRAIN_MS - owner.clock.now();
    for (;;) {
      // A handler that hangs leaves the other objects a second to stop.
      const hasLive = this.lives.some(({ phase }) => phase === "live");
      const limitMs = hasLive && restMs() > 1_000 ? restMs() - 1_000 : restMs();
      await this.#until(() => this.busy === 0, limitMs);
      if (restMs() <= 0 || !this.holds()) break;
      const live = this.lives.filter(({ phase }) => phase === "live");
      if (live.length === 0 && this.busy === 0) break;
      for (const life of live) {
        if (!life.isBusy && this.holds()) life.stop(owner.isClosing ? "closing" : "moving");
      }
    }
    for (const slot of this.#slots.values()) {
      if (slot.life?.isBusy) slot.warn("an object is left behind, as it did not stop within 5 s");
      for (const socket of slot.sockets ?? []) socket.keepChanges();
    }
  }

  #end(isClean: boolean): void {
    this.phase = "over";
    this.alarms.stop();
    for (const slot of [...this.#slots.values()]) {
      slot.refuse("moving", () => true);
      slot.life?.end(isClean ? undefined : "ownerLost");
      for (const socket of slot.sockets ?? []) socket.forget();
    }
    this.gates.tell("released", isClean);
    this.look();
  }

  #advance(): void {
    for (const slot of [...this.#slots.values()]) slot.advance();
  }

  #until(isDone: () => boolean, limitMs = Infinity): Promise<void> {
    return new Promise((resolve) => {
      if (isDone()) return resolve();
      const finish = () => {
        cancel?.();
        this.#look = undefined;
        resolve();
      };
      const cancel = limitMs < Infinity ? this.owner.clock.setTimer(limitMs, finish) : undefined;
      this.#look = () => isDone() && finish();
    });
  }
}
