import type { Link } from "../../../adapters/bullmq/api/link.ts";
import { BULLMQ_CALLS } from "../../../adapters/bullmq/engine/endpoint.ts";
import type { BullmqRequest } from "../../../adapters/bullmq/engine/method.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { SimProcess } from "../../../coordination/memory/process.ts";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import { Pacer } from "../../../kit/scheduling/pacer.ts";
import { Protocols } from "../../../transport/protocols/protocols.ts";
import { MemberRpc } from "../../../transport/rpc/member_rpc.ts";
import { jsonMethod } from "../../../transport/rpc/method.ts";
import { secured } from "../../../transport/rpc/secret.ts";
import { partitionOf, type Process, runtimeOf } from "../process.ts";
import type { ClusterWorld } from "../world.ts";

const RELAY = jsonMethod<readonly [number, BullmqRequest], string>("sim.bullmq", "control");
/** Shorter than a member's retries, so that two members often send the same batch. */
const TIMEOUT_MS = 1_500;

/** Lets a member that has started serve {@link BullmqClient}s. */
export function serveClients(process: Process): void {
  const runtime = runtimeOf(process)!;
  runtime.rpc.respond(RELAY, (request) => runtime.connect(BULLMQ_CALLS).relay(...request));
}

/** A process that is no member. It replaces a client's `Session`, which uses real time, and changes members after each failure. */
export class BullmqClient {
  readonly name: string;
  readonly addr: string;
  readonly sim: SimProcess;
  readonly link: Link;
  readonly #world: ClusterWorld;
  readonly #rpc: MemberRpc;
  #slot: number;

  constructor(world: ClusterWorld, number: number) {
    this.#world = world;
    this.#slot = world.int(world.slots.length);
    const name = this.name = `client${number}`;
    const addr = this.addr = `10.0.1.${number}:1`;
    const sim = this.sim = new SimProcess(world.time, 1 - world.random() * 0.09);
    const { clock } = sim;
    const defer = (act: () => void) => world.time.defer(() => sim.run(act));
    const streams = secured(world.network.transport(addr, sim), {
      secret: undefined,
      refused() {},
    });
    this.#rpc = new MemberRpc({
      transport: new Protocols(streams).transport("rpc"),
      addr,
      clock,
      defer,
      timeoutMs: 5_000,
      onError: (error) => world.fail(`${name} received a malformed message: ${error}`),
    });
    let names = 0;
    this.link = {
      clock,
      defer,
      wallMs: () => sim.wallMs(),
      pacer: new Pacer({ clock, defer }),
      host: name,
      waiting: (promise) => promise,
      uniqueName: () => `${name} ${++names}`,
      send: (placement, request) => this.#send(partitionOf(placement), request),
    };
  }

  /** Resets its connection, which loses the responses in flight. */
  disconnect(): void {
    this.sim.run(() => this.#rpc.connect(this.#memberAddr, RELAY.lane).close());
  }

  get #memberAddr(): string {
    const { slots } = this.#world;
    return slots[this.#slot % slots.length]!.addr;
  }

  async #send(partition: number, request: BullmqRequest): Promise<string> {
    const slot = this.#slot;
    const sent = this.#rpc.request(this.#memberAddr, RELAY, [partition, request]).catch(() => {});
    const response = await within(this.sim.clock, TIMEOUT_MS, sent);
    if (response !== undefined) return response;
    if (this.#slot === slot) this.#slot++;
    throw new ClusterError("unreachable", "No member responded", { outcome: "unknown" });
  }
}
