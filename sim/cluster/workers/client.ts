import { ClientWorker, type WorkerEnvironment } from "../../../client/data/worker.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { SimProcess } from "../../../coordination/memory/process.ts";
import { Isolation } from "../../../messaging/queue/core/isolation.ts";
import { type RelayRequest, WorkerRelay } from "../../../messaging/queue/engine/relay.ts";
import { SILENT } from "../../../kit/logger.ts";
import { pause, within } from "../../../kit/scheduling/clock_waits.ts";
import { settingsOf } from "../../../messaging/queue/api/handle.ts";
import type { TaskHandler, WorkOptions } from "../../../messaging/queue/api/types.ts";
import { Protocols } from "../../../transport/protocols/protocols.ts";
import { MemberRpc } from "../../../transport/rpc/member_rpc.ts";
import { jsonMethod } from "../../../transport/rpc/method.ts";
import { secured } from "../../../transport/rpc/secret.ts";
import { type Process, runtimeOf } from "../process.ts";
import type { ClusterWorld } from "../world.ts";
import { Pacer } from "../../../kit/scheduling/pacer.ts";

const RELAY = jsonMethod<RelayRequest, string>("sim.relay", "control");
const RETRY_MS = 50;

/** Lets a member that has started serve {@link SimClient}s. */
export function serveClients(process: Process): void {
  const runtime = runtimeOf(process)!;
  const relay = new WorkerRelay(runtime);
  runtime.rpc.respond(RELAY, (request) => relay.handle(request));
}

/** A process with production client workers. It replaces only the client's `Session`, which uses real time. */
export class SimClient {
  readonly name: string;
  readonly addr: string;
  readonly sim: SimProcess;
  pausedUntilMs: number = 0;
  /** The commands that name this task are lost. */
  unreachableTask: string | undefined;
  readonly #world: ClusterWorld;
  readonly #rpc: MemberRpc;
  readonly #environment: WorkerEnvironment;
  #slot: number;

  constructor(world: ClusterWorld, number: number) {
    this.#world = world;
    this.#slot = world.int(world.slots.length);
    this.name = `client${number}`;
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
      onError: (error) => world.fail(`${this.name} received a malformed message: ${error}`),
    });
    this.#environment = {
      clock,
      defer,
      wallMs: () => sim.wallMs(),
      random: world.random,
      isolation: new Isolation(),
      pacer: new Pacer({ clock, defer }),
      logger: SILENT,
      request: (request, { timeoutMs, isIdempotent }) =>
        this.#request(request, timeoutMs, isIdempotent),
    };
  }

  work(queue: string, handler: TaskHandler<unknown>, options: WorkOptions): ClientWorker {
    const settings = settingsOf(queue, handler, options);
    return new ClientWorker(this.#environment, settings, new AbortController().signal);
  }

  pause(ms: number, suspended: boolean): void {
    this.sim.pause(ms, { suspended });
    this.pausedUntilMs = Math.max(this.pausedUntilMs, this.#world.time.nowMs + ms);
  }

  /** Resets its connection, which loses the responses in flight. */
  disconnect(): void {
    this.sim.run(() => this.#rpc.connect(this.#memberAddr, RELAY.lane).close());
  }

  get #memberAddr(): string {
    const { slots } = this.#world;
    return slots[this.#slot % slots.length]!.addr;
  }

  async #request(request: RelayRequest, timeoutMs: number, isIdempotent: boolean): Promise<string> {
    const { clock } = this.sim;
    const untilMs = clock.now() + timeoutMs;
    const isLost = request.kind === "command" && request.text.includes(`"${this.unreachableTask}"`);
    if (isLost) throw new ClusterError("unreachable", "The request was lost");
    do {
      const slot = this.#slot;
      const sent = this.#rpc.request(this.#memberAddr, RELAY, request).catch(() => undefined);
      const response = await within(clock, untilMs - clock.now(), sent);
      if (response !== undefined) return response;
      if (this.#slot === slot) this.#slot++;
      await pause(clock, RETRY_MS);
    } while (isIdempotent && clock.now() < untilMs);
    throw new ClusterError("unreachable", "No member responded", { outcome: "unknown" });
  }
}
