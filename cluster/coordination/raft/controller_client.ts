import type { JsonRpc } from "../../../transport/rpc/json/json_rpc.ts";
import type { Controller } from "../controller/controller.ts";
import type { ControllerRequest, ControllerResponse } from "../controller/messages.ts";

/** Timeout of all requests except renewals. */
const TIMEOUT_MS = 5_000;

/** Sends requests to the controller, following redirects. */
export class RaftControllerClient {
  readonly #rpc: JsonRpc;
  readonly #own: () => Pick<Controller, "handle"> | undefined;
  readonly #attemptMs: number;
  #hint: string | undefined;
  /**
   * The hint that led to the last renewal. After a reboot, the leader's connection to this address
   * may stay dead for longer than a lease, and the local Raft node knows no leader until then.
   */
  #renewalHint: string | undefined;

  constructor(rpc: JsonRpc, own: () => Pick<Controller, "handle"> | undefined, attemptMs: number) {
    this.#rpc = rpc;
    this.#own = own;
    this.#attemptMs = attemptMs;
  }

  /**
   * Suggests a member that knows the leader. Needed after an address change, when the leader cannot
   * reach this member.
   */
  hint(addr: string): void {
    this.#hint = addr;
  }

  /** Returns `undefined` if there is no response. */
  async request(request: ControllerRequest): Promise<ControllerResponse | undefined> {
    let response: ControllerResponse | undefined = await this.#own()?.handle(request);
    const isRenewal = request.type === "renew";
    const hint = this.#hint ?? (isRenewal ? this.#renewalHint : undefined);
    let isHintUsed = false;
    this.#hint = undefined;
    for (
      let hops = 0;
      hops < 4 && (response?.type ?? "notController") === "notController";
      hops++
    ) {
      const addr = response?.type === "notController" ? response.addr : undefined;
      if (addr === undefined && (hint === undefined || isHintUsed)) break;
      response = await this.requestAt(addr ?? hint!, request);
      isHintUsed ||= addr === undefined;
    }
    const isRenewedByHint = isHintUsed && response?.type === "session";
    if (isRenewal) this.#renewalHint = isRenewedByHint ? hint : undefined;
    return response;
  }

  /** Sends to one address, without following redirects. */
  async requestAt(
    addr: string,
    request: ControllerRequest,
  ): Promise<ControllerResponse | undefined> {
    try {
      const timeoutMs = request.type === "renew" ? this.#attemptMs : TIMEOUT_MS;
      return await this.#rpc.request(addr, request, { timeoutMs }) as ControllerResponse;
    } catch {
      return undefined;
    }
  }
}
