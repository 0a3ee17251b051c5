/**
 * Connects {@link AddressChecks} to the clock and the network. It has a protocol of its own, so it
 * works with every strategy and before the member has joined.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Faults } from "../../kit/faults.ts";
import { type Logger, LogThrottle } from "../../kit/logger.ts";
import { isNotServed } from "../../transport/protocols/negotiation.ts";
import { JsonRpc } from "../../transport/rpc/json/json_rpc.ts";
import { SecretError } from "../../transport/rpc/secret.ts";
import { type Transport, UnreachableError } from "../../transport/transport.ts";
import {
  AddressChecks,
  type Claimant,
  type Finding,
  readVisit,
  ROUND_MS,
  type Visit,
} from "./core/health/address_checks.ts";

/** Options of {@link AddressMonitor}. */
export interface AddressMonitorOptions {
  readonly own: Claimant;
  /** The strategy closes it. */
  readonly transport: Transport;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly fail: Faults["fail"];
  /** The addresses at which peers may be. */
  readonly peers: () => readonly string[];
  /** Called in each round. Returns a new finding that has arrived by another way than a visit. */
  readonly relayed: () => Finding | undefined;
  /** Called when {@link AddressMonitor.problem} has changed. */
  readonly changed: () => void;
}

/** The request that any process answers with its id. */
const WHO = "who";
/** Relayed findings count as those of one witness. */
const RELAY = "";
const DIAL_TIMEOUT_MS = 3_000;
const WARN_INTERVAL_MS = 30_000;
/** Further visitors get no finding, and come again. */
const MAX_DIALS = 16;

/** The meaning of a failed request to a process that is known to serve its protocol, with this member's secret. */
export function findingOf(error: unknown): Finding {
  if (isNotServed(error) || error instanceof SecretError) return "otherProcess";
  return error instanceof UnreachableError && error.refused ? "refused" : "silent";
}

/** Checks this member's advertised address with its peers, and theirs for them. */
export class AddressMonitor {
  /** Cause and remedy, while a peer does not reach this member. */
  problem: string | undefined;
  readonly #options: AddressMonitorOptions;
  readonly #checks = new AddressChecks();
  readonly #throttle = new LogThrottle(WARN_INTERVAL_MS);
  readonly #rpc: JsonRpc;
  /** The findings that the next visit to an address delivers. */
  #undelivered = new Map<string, Visit["found"]>();
  #dials = 0;
  #isClosed = false;
  #cancel: () => void = () => {};

  constructor(options: AddressMonitorOptions) {
    const { transport, clock } = this.#options = options;
    this.#rpc = new JsonRpc({ transport, clock, handle: (request) => this.#handle(request) });
    transport.serve({ packet: () => {}, connection: (conn) => void this.#rpc.serve(conn) });
  }

  /** Begins the rounds. Nothing waits for them. */
  start(): void {
    if (this.#isClosed) return;
    const { clock, fail } = this.#options;
    this.#cancel = clock.setTimer(ROUND_MS, () => this.#round().then(() => this.start(), fail));
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel();
    this.#rpc.close();
  }

  async #round(): Promise<void> {
    const { peers, clock, own, relayed } = this.#options;
    const finding = relayed();
    if (finding !== undefined) this.#checks.reported(RELAY, finding, clock.now());
    const addrs = peers().filter((addr) => addr !== own.addr);
    this.#undelivered = new Map([...this.#undelivered].filter(([addr]) => addrs.includes(addr)));
    await Promise.all(
      this.#checks.due(addrs, clock.now()).map(async (addr) => {
        const outcome = await this.#visit(addr);
        this.#checks.visited(addr, outcome, clock.now());
      }),
    );
    this.#report();
  }

  async #visit(addr: string): Promise<Parameters<AddressChecks["visited"]>[1]> {
    const { own } = this.#options;
    const request = { ...own, found: this.#undelivered.get(addr) };
    this.#undelivered.delete(addr);
    const peer = readVisit(
      await this.#rpc.request(addr, request, { timeoutMs: 2 * DIAL_TIMEOUT_MS }).catch(() => {}),
    );
    if (peer?.clusterName !== own.clusterName) return "unanswered";
    if (peer.processId === own.processId) return "settled";
    this.#record(peer);
    const finding = peer.addr === addr ? "reached" : await this.#dial(peer);
    // A peer that was told of a failure must also learn of its end.
    const isNews = finding !== "reached" || (request.found?.[1] ?? finding) !== finding;
    if (isNews) this.#undelivered.set(addr, [peer.processId, finding]);
    return !isNews && peer.found?.[1] === "reached" ? "settled" : "failed";
  }

  async #handle(request: unknown): Promise<unknown> {
    const { own } = this.#options;
    if (request === WHO) return own.processId;
    const peer = readVisit(request);
    if (peer?.clusterName !== own.clusterName || peer.processId === own.processId) return own;
    this.#record(peer);
    if (this.#dials >= MAX_DIALS) return own;
    return { ...own, found: [peer.processId, await this.#dial(peer)] };
  }

  #record({ processId, found }: Visit): void {
    const { own, clock } = this.#options;
    if (found?.[0] === own.processId) this.#checks.reported(processId, found[1], clock.now());
  }

  async #dial({ addr, processId }: Claimant): Promise<Finding> {
    this.#dials++;
    try {
      const responder = await this.#rpc.request(addr, WHO, { timeoutMs: DIAL_TIMEOUT_MS });
      return responder === processId ? "reached" : "otherProcess";
    } catch (error) {
      return findingOf(error);
    } finally {
      this.#dials--;
    }
  }

  #report(): void {
    if (this.#isClosed) return;
    const { own, clock, logger, changed } = this.#options;
    const before = this.problem;
    const problem = this.problem = this.#checks.problem(own.addr, clock.now());
    if (problem !== undefined && this.#throttle.pass(problem, clock.now()) !== undefined) {
      logger.warn(problem);
    } else if (problem === undefined && before !== undefined) {
      logger.warn(`no peer fails to reach this member at ${own.addr} any more`);
    }
    if (problem !== before) changed();
  }
}
