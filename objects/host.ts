import { backendOf } from "../coordination/coordination.ts";
import type { DataContext } from "../store/partition_data.ts";
import { detached } from "../kit/context.ts";
import { Gate } from "./gateway/gateway.ts";
import type { Kind } from "./kind.ts";
import { DRAIN_MS, TICK_MS } from "./limits.ts";
import { CENSUS_TOPIC } from "./owner/socket_query.ts";
import { Owner } from "./owner/owner.ts";
import { LocalLink, StreamLink } from "./wire/link.ts";

/** How often a member that closes looks whether all is done. */
const LOOK_MS = 5;

/** The objects of one running member: it is a gate for all keys, and the owner of some. */
export class Host {
  readonly gate: Gate;
  readonly owner: Owner;
  readonly #context: DataContext;
  #cancelTick: () => void = () => {};
  #hasWarned = false;

  constructor(context: DataContext) {
    const { rpc, watchers, drains } = context;
    const transport = context.protocols.transport("objects");
    this.#context = context;
    this.owner = new Owner(context);
    this.gate = new Gate(context, (addr) => {
      if (addr !== undefined) return new StreamLink(context, transport.dial(addr));
      const link = new LocalLink(context);
      this.owner.accept(link.other);
      return link;
    });
    transport.serve({
      packet: () => {},
      connection: (conn) => this.owner.accept(new StreamLink(context, Promise.resolve(conn))),
    });
    rpc.serve(CENSUS_TOPIC, (partitions) => this.gate.census(partitions as number[]));
    drains.add((signal) => this.#drain(signal));
    detached(() => this.#tick());
    watchers.subscribe(() => this.gate.look(), () => this.#close());
  }

  declare(kind: Kind): void {
    this.owner.declare(kind);
    const { coordination, logger } = this.#context;
    const { durable, simulatedHost: place } = backendOf(coordination)!;
    if (!kind.storage || durable || place !== undefined || this.#hasWarned) return;
    this.#hasWarned = true;
    logger.warn(
      `what objects store is lost when all members stop: give each a directory, as in ${coordination.name}({ dir })`,
      { kind: kind.name },
    );
  }

  #tick(): void {
    const { clock } = this.#context;
    this.#cancelTick = clock.setTimer(TICK_MS, () => {
      this.#tick();
      this.gate.tick(clock.now());
      this.owner.tick(clock.now());
    });
  }

  /** All that others could take is handed on. Requests under way get their answers, and the objects that are left their `stop`. */
  async #drain(signal: AbortSignal): Promise<void> {
    const { gate, owner } = this;
    const { clock } = this.#context;
    const waitWhile = async (isBusy: () => boolean, limitMs: number) => {
      const untilMs = clock.now() + limitMs;
      do {
        gate.closeSockets();
        await new Promise<void>((resolve) => void clock.setTimer(LOOK_MS, resolve));
      } while (isBusy() && clock.now() < untilMs && !signal.aborted);
    };
    gate.isDraining = true;
    const answers = () => owner.gates.values().some(({ hangUps }) => hangUps.size > 0);
    await waitWhile(() => gate.isBusy || answers(), DRAIN_MS);
    owner.leave();
    await waitWhile(() => owner.reigns.size > 0, Infinity);
  }

  #close(): void {
    this.#cancelTick();
    this.owner.close();
    this.gate.close();
  }
}
