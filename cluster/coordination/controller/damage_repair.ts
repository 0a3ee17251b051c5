/**
 * The start of a member with damaged files. It neither joins nor opens a session until the
 * controller has confirmed that it can do without them.
 *
 * @module
 */
import { lineageOf } from "../core/bootstrap/hello.ts";
import type { Proof } from "../core/deletion.ts";
import type { Damage } from "../storage/damage.ts";
import type { ConfirmRequest, ControllerResponse } from "./messages.ts";
import type { SessionOptions } from "./renewal.ts";

/** Repairs the damage that one process has found at its start. */
export class DamageRepair {
  /** Members that know the controller, for a member that has no Raft log to name it. */
  addrs: readonly string[] = [];
  readonly #options: SessionOptions;

  constructor(options: SessionOptions) {
    this.#options = options;
  }

  get isPending(): boolean {
    return this.#found.length > 0;
  }

  get #found(): readonly Damage[] {
    const { identity, dataDamage } = this.#options;
    return [identity.damage, dataDamage?.()].flatMap((damage) => damage ?? []);
  }

  /**
   * @param pause Waits between attempts. It throws if the start has ended.
   * @throws {Error} When nothing confirms that the damaged files can be replaced.
   */
  async run(pause: () => Promise<void>): Promise<void> {
    const { logger } = this.#options;
    const found = this.#found;
    const proof = found.some(({ isAlone }) => isAlone) ? undefined : await this.#confirm(pause);
    const fatal = proof === undefined ? found.find(({ accept }) => !accept) : undefined;
    if (fatal !== undefined) {
      throw new Error(
        `${fatal.message}, and no running members confirm that they hold this member's data: ` +
          'start the others first, or see "A damaged directory" in the runbook',
      );
    }
    for (const damage of found) {
      if (proof === undefined) {
        logger.warn(`${damage.message}. No other member has more, so this one continues with it`);
        await damage.accept!();
      } else {
        const folder = await damage.setAside(proof);
        logger.warn(
          `${damage.message}. The other members hold its data, so this one copies it again, and has moved the damaged files to ${folder}`,
        );
      }
    }
  }

  async #confirm(pause: () => Promise<void>): Promise<Proof | undefined> {
    const { identity: { member, homeCluster }, clock, timing, profile } = this.#options;
    if (homeCluster === undefined) return undefined;
    const losesReplicas = this.#found.some((damage) => damage.losesReplicas);
    const request: ConfirmRequest = {
      type: "confirm",
      lineage: lineageOf(homeCluster),
      member,
      keepsReplicas: !losesReplicas && profile().durable,
    };
    const untilMs = clock.now() + timing.repairMs;
    while (clock.now() < untilMs) {
      const response = await this.#ask(request);
      if (response?.type === "confirmed") return response.proof;
      if (response?.type === "refused") break;
      await pause();
    }
    return undefined;
  }

  async #ask(request: ConfirmRequest): Promise<ControllerResponse | undefined> {
    const { controller } = this.#options;
    const [addr] = this.addrs;
    if (addr === undefined) return await controller.request(request);
    const response = await controller.requestAt(addr, request);
    return response?.type === "notController" && response.addr !== undefined
      ? await controller.requestAt(response.addr, request)
      : response;
  }
}
