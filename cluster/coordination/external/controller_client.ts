/**
 * RPC to the controller that is named in the service.
 *
 * @module
 */
import { within } from "../../../kit/scheduling/clock_waits.ts";
import type { Clock } from "../../../kit/clock.ts";
import type { ControllerRequest, ControllerResponse, TermRequest } from "../controller/messages.ts";
import type { JsonRpc } from "../../../transport/rpc/json/json_rpc.ts";
import type { Holder } from "./controller_key.ts";
import type { Election } from "./election.ts";
import { intervalOf } from "../core/timing.ts";

/** Options of {@link ExternalControllerClient}. */
export interface ExternalControllerClientOptions {
  readonly rpc: JsonRpc;
  readonly election: Election;
  readonly clock: Clock;
  readonly leaseMs: number;
}

/** Sends and receives controller requests. */
export class ExternalControllerClient {
  readonly #options: ExternalControllerClientOptions;
  #reachedMs = -Infinity;
  #respondedId: string | undefined;
  #failure: { readonly holder: Holder; readonly error: unknown } | undefined;

  constructor(options: ExternalControllerClientOptions) {
    this.#options = options;
  }

  /** When a controller last answered anything. */
  get reachedMs(): number {
    return this.#reachedMs;
  }

  /** The id of the last term that has served a request of this process. */
  get respondedId(): string | undefined {
    return this.#respondedId;
  }

  /** Why the controller is unreachable, once a later heartbeat has shown that it is alive. */
  get error(): unknown {
    const { holder } = this.#options.election;
    const failure = this.#failure;
    if (holder === undefined || failure?.holder.id !== holder.id) return undefined;
    return holder.beat > failure.holder.beat ? failure.error : undefined;
  }

  /** Returns `undefined` if there is no response. */
  async request(request: ControllerRequest): Promise<ControllerResponse | undefined> {
    const { rpc, election: { holder, term }, clock, leaseMs } = this.#options;
    if (holder === undefined) return undefined;
    const sent: TermRequest = { type: "controller", holder: holder.id, request };
    const timeoutMs = request.type === "command" ? leaseMs : intervalOf(leaseMs, "attemptMs");
    try {
      const response = holder.id === term?.key.holder.id
        ? await within(clock, timeoutMs, this.handle(sent))
        : await rpc.request(holder.addr, sent, { timeoutMs }) as ControllerResponse;
      this.#reachedMs = clock.now();
      this.#failure = undefined;
      if (response !== undefined) this.#respondedId = holder.id;
      if (request.type !== "renew" || request.urgent) this.#options.election.expectChange();
      return response;
    } catch (error) {
      const first = this.#failure?.holder.id === holder.id ? this.#failure.holder : holder;
      this.#failure = { holder: first, error };
      return undefined;
    }
  }

  /** Ignores the address, since the service has the current one. */
  requestAt(_addr: string, request: ControllerRequest): Promise<ControllerResponse | undefined> {
    return this.request(request);
  }

  /** Returns `undefined` if the request is for another term. */
  async handle(
    { holder, request }: TermRequest,
  ): Promise<ControllerResponse | undefined> {
    const { term } = this.#options.election;
    return term?.key.holder.id === holder ? await term?.handle(request) : undefined;
  }
}
