import { isMember } from "../../../raft/core/group/config.ts";
import type { MemberStorages } from "../../../raft/driver/member_storages.ts";
import type { NodeId } from "../../../raft/core/entry.ts";
import type { Message } from "../../../raft/core/message.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { between } from "../../draw.ts";
import type { Plan } from "../../campaign/plan.ts";
import type { Simulation } from "../../simulation.ts";
import { NetworkConditions } from "../../network/conditions.ts";
import type { Environment, StoredSnapshot } from "./process/machine.ts";
import type { RaftProcess } from "./process/raft_process.ts";
import { numberIn } from "./settings.ts";
import { corrupted, overTheWire } from "./wire.ts";

/** Maximum number of messages recorded for replay. */
const MAX_RECORDED = 300;

/** A message in flight. */
export interface Sent {
  readonly message: Message;
  /** The sender's storage identity, followed by those that it knows for its peers. */
  readonly storage: string;
  readonly storages: MemberStorages;
  readonly atUs: number;
  /** The incarnations of the sender and the receiver at send time. */
  readonly incarnations: readonly [string, string | undefined];
}

/** Looks up message recipients. */
export interface Recipients {
  /** Returns the legitimate process on a machine. */
  readonly at: (slot: number) => RaftProcess | undefined;
  /** Returns the process that receives messages for the machine's name. */
  readonly receiverAt: (slot: number) => RaftProcess | undefined;
  readonly count: (situation: string) => void;
}

/** The slot of a machine. */
export function slotOf(id: NodeId): number {
  return Number(id.slice(1));
}

/** The network of a group. */
export class RaftNetwork {
  readonly conditions: NetworkConditions;
  /** Messages recorded for replay, or `undefined` while recording is off. */
  recorded: Sent[] | undefined;
  readonly #simulation: Simulation;
  readonly #recipients: Recipients;
  readonly #random: Prng;
  readonly #recordingRandom: Prng;
  readonly #latencyMs: Plan["latencyMs"];
  /** Whether messages pass through the codec. */
  readonly #isEncoded: boolean;
  #latePercent: number;
  readonly #latestUs: number;

  constructor(plan: Plan, simulation: Simulation, recipients: Recipients) {
    this.#simulation = simulation;
    this.#recipients = recipients;
    this.#latencyMs = plan.latencyMs;
    // Late responses end with the fault phase.
    this.#latePercent = numberIn(plan.settings, "lateReplies");
    this.#latestUs = numberIn(plan.settings, "electionTimeoutMs") * 4000;
    simulation.at(plan.quietAtMs * 1000, () => this.#latePercent = 0);
    this.#isEncoded = plan.settings["encoded"] === true;
    this.#random = simulation.random("network");
    this.#recordingRandom = simulation.random("hoard");
    this.conditions = new NetworkConditions(simulation.random("weather"), () => simulation.now);
  }

  #latencyUs(): number {
    const [min, max] = this.#latencyMs;
    return between(this.#random, min * 1000, max * 1000);
  }

  send(from: RaftProcess, sent: Message): void {
    const { storage, storages } = from.machine;
    const message = this.#isEncoded ? overTheWire(sent) : sent;
    const to = slotOf(message.to);
    const recipient = this.#recipients.at(to)?.incarnation;
    const packet = {
      message,
      storage,
      storages,
      atUs: this.#simulation.now,
      incarnations: [from.incarnation, recipient],
    } as const;
    this.#record(packet);
    const { trace } = this.#simulation;
    trace.integer(from.slot * 64 + to);
    trace.text(message.type);
    trace.integer(message.term);
    const bytes = message.type === "append"
      ? message.entries.reduce((sum, { data }) => sum + data.length + 13, 60)
      : 60;
    if (message.type === "append") trace.integer(message.prevIndex);
    else if (message.type === "appendReply") trace.integer(message.index);
    const lateUs = this.#lateUs(message);
    const { conditions } = this;
    if (lateUs > 0) return this.#deliver(packet, lateUs);
    if (conditions.isHealthy) return this.#deliver(packet, this.#latencyUs());
    const linkEffect = conditions.linkEffect(from.slot, to, bytes);
    const random = this.#random;
    // The frame checksum must reject a corrupted message.
    if (linkEffect.corrupted && this.#isEncoded) {
      corrupted(message, random);
      this.#recipients.count("message corrupted");
    }
    if (linkEffect.cut || linkEffect.corrupted || random() < linkEffect.loss) {
      if (random() < 0.02) {
        this.#simulation.at(this.#simulation.now + 1000, () => {
          if (!from.isDead) from.feed({ type: "unreachable", node: message.to });
        });
      }
      return;
    }
    const { delayUs, heldUs } = linkEffect;
    this.#deliver(packet, Math.max(this.#latencyUs() + delayUs, heldUs));
    if (random() < linkEffect.duplicates) {
      this.#deliver(packet, Math.max(this.#latencyUs() + delayUs, heldUs));
    }
    if (linkEffect.echoUs > 0) this.#deliver(packet, linkEffect.echoUs);
  }

  /** Returns the extra delay of a response, or 0 for none. */
  #lateUs({ type }: Message): number {
    const percent = this.#latePercent;
    if (percent === 0 || (type !== "heartbeatReply" && type !== "appendReply")) return 0;
    if (this.#random() * 100 >= percent) return 0;
    this.#recipients.count("late response");
    return Math.ceil(this.#random() * this.#latestUs);
  }

  /** Records a sample of the messages for replay. */
  #record(packet: Sent): void {
    const { recorded } = this;
    if (recorded === undefined) return;
    const { message } = packet;
    // Prefer messages that modify the log.
    const isHeavy = message.type === "append" && message.entries.length > 0;
    if (!isHeavy && this.#recordingRandom() < 0.8) return;
    if (recorded.length < MAX_RECORDED) recorded.push(packet);
    else if (this.#recordingRandom() < 0.2) {
      recorded[between(this.#recordingRandom, 0, MAX_RECORDED - 1)] = packet;
    }
  }

  /** Redelivers an earlier packet. */
  repeat(packet: Sent): void {
    this.#arrives(packet);
  }

  #deliver(packet: Sent, afterUs: number): void {
    this.#simulation.at(this.#simulation.now + afterUs, () => this.#arrives(packet));
  }

  #arrives(
    { message, storage, storages, atUs, incarnations: [senderAtSend, receiverAtSend] }: Sent,
  ): void {
    const to = slotOf(message.to);
    const receiver = this.#recipients.receiverAt(to);
    if (receiver === undefined) return;
    if (this.conditions.bursts(to)) this.#recipients.count("burst released");
    const { machine, status, issued } = receiver;
    // The transport rejects streams to and from a peer whose storage identity has changed.
    if (
      machine.storages.refuses(message.from, storage) !== undefined ||
      storages.refuses(message.to, machine.storage) !== undefined
    ) {
      return this.#recipients.count("wiped member refused");
    }
    const isOld = receiver.incarnation !== receiverAtSend ||
      this.#recipients.at(slotOf(message.from))?.incarnation !== senderAtSend;
    if (isOld) this.#recipients.count("message of a previous incarnation");
    if (isMember(status.config, receiver.id) && !isMember(status.config, message.from)) {
      this.#recipients.count("message from a removed member");
    }
    if (message.type === "append" && message.entries.length > 0) {
      const last = message.prevIndex + message.entries.length;
      const wasTruncated = machine.truncations.some((cut) => cut.atUs > atUs && cut.from <= last);
      if (wasTruncated && issued.last >= last) {
        this.#recipients.count("append from before a truncation");
      }
    }
    receiver.feed({ type: "message", message });
  }

  sendSnapshot(
    from: RaftProcess,
    { node, term }: Parameters<Environment["sendSnapshot"]>[1],
    { meta, state }: StoredSnapshot,
  ): void {
    const to = slotOf(node);
    this.#recipients.count("snapshot sent");
    const ended = (ok: boolean, afterUs: number): void => {
      this.#simulation.at(this.#simulation.now + afterUs, () => {
        if (!from.isDead) from.feed({ type: "snapshotSent", node, ok });
      });
    };
    // Snapshots use a stream, which is delayed or reset but not silently dropped.
    const linkEffect = this.conditions.linkEffect(from.slot, to, state.length);
    if (linkEffect.cut || this.#random() < linkEffect.loss / 2) {
      this.#recipients.count("snapshot interrupted");
      return ended(false, 200_000);
    }
    const message = { type: "snapshot", from: from.id, to: node, term, meta } as const;
    const afterUs = Math.max(this.#latencyUs() * 2 + linkEffect.delayUs, linkEffect.heldUs);
    this.#simulation.at(this.#simulation.now + afterUs, () => {
      const receiver = this.#recipients.at(to);
      if (receiver === undefined) return ended(false, 1000);
      receiver.received(message, state, (isKept) => {
        this.#recipients.count(isKept ? "snapshot received" : "snapshot interrupted");
        ended(isKept, this.#latencyUs());
      });
    });
  }
}
