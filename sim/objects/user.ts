import { internalsOf } from "../../cluster/member/internals.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { GATEWAY_TIMEOUT_MS } from "../../cluster/services/objects/limits.ts";
import { objects } from "../../cluster/services/objects/objects.ts";
import { objectsPart } from "../../cluster/services/objects/part.ts";
import type { Objects, Remote } from "../../cluster/services/objects/types.ts";
import { partitionOf, type Process, runtimeOf, sleep, TIMES } from "../cluster/process.ts";
import type { ClusterWorld } from "../cluster/world.ts";
import type { Audit, Subscriber } from "./audit.ts";
import { Client } from "./client.ts";
import { type Ledger, type LedgerHost, ledgerOf } from "./ledger.ts";

/** State shared by all users in a run. */
export interface SharedState {
  readonly world: ClusterWorld;
  readonly audits: readonly Audit[];
  /** The audits that are not retired. */
  readonly active: readonly Audit[];
  readonly users: ReadonlyMap<Process, User>;
  readonly idleMs: number;
  readonly faultsEnded: boolean;
  /** A unique string. */
  text(prefix: string): string;
}

/**
 * The application on one process: it declares ledgers, calls them, opens sockets and injects
 * faults.
 */
export class User implements LedgerHost {
  readonly subscribers: Subscriber[] = [];
  readonly #shared: SharedState;
  readonly #process: Process;
  readonly #random: Prng;
  readonly #kinds: Readonly<Record<Audit["kind"], Objects<Ledger>>>;
  #hasStarted = false;

  constructor(shared: SharedState, process: Process, random: Prng) {
    this.#shared = shared;
    this.#process = process;
    this.#random = random;
    const declare = (kind: Audit["kind"]) =>
      objects(process.cluster, kind, (self) => {
        shared.world.report(`makes ${self.key} on ${process.name}`);
        const ledger = ledgerOf(self, shared.audits.find(({ key }) => key === self.key)!, this);
        return random() < 0.3 ? this.sleep(random() * 100).then(() => ledger) : ledger;
      }, { sockets: kind, idleMs: shared.idleMs });
    this.#kinds = { close: declare("close"), resend: declare("resend") };
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.#process, ms);
  }

  wallMs(): number {
    return this.#process.sim.wallMs();
  }

  add(to: number, text: string): Promise<number> {
    return this.ledger(this.#shared.audits[to]!).add(text, 0);
  }

  ledger({ kind, key }: Audit): Remote<Ledger> {
    return this.#kinds[kind].get(key);
  }

  /** Acts in bursts, so that handoffs and faults hit many operations in flight. */
  async run(): Promise<void> {
    const random = this.#random;
    let audit = this.#pick(this.#shared.active)!;
    this.#hasStarted = true;
    while (this.#isRunning) {
      if (audit.isRetired) audit = this.#pick(this.#shared.active)!;
      const draw = random();
      if (draw < 0.08) await this.#injectFault(audit);
      else if (draw < 0.45) this.#write(audit);
      else if (draw < 0.53 && this.#mayStrand(audit)) await this.#strandWrite(audit);
      else this.#useSocket(audit);
      const pauses = random() < 0.25;
      if (pauses) audit = this.#pick(this.#shared.active)!;
      await this.sleep(random() * (pauses ? 2_000 : 2 * this.#shared.world.network.latencyMs()));
    }
  }

  #write(audit: Audit): void {
    const { world, audits } = this.#shared;
    const how = this.#pick(["call", "call", "slow", "post", "relay", "alarm"] as const)!;
    const text = this.#shared.text(how);
    const ledger = this.ledger(audit);
    const ways = {
      call: () => ledger.add(text, 0),
      slow: () => ledger.add(text, this.#random() * 500),
      relay: () => this.ledger(this.#pick(this.#shared.active)!).relay(audits.indexOf(audit), text),
      alarm: () =>
        ledger.plan(text, this.#random() * 3_000).then(() => void audit.planned.push(text)),
      async post() {
        const response = await ledger.fetch(
          new Request(`http://localhost/${text}`, { method: "POST" }),
        );
        return response.ok ? Number(response.headers.get("position")) : undefined;
      },
    };
    world.call(this.#process, `${text} to ${audit.key}`, () =>
      ways[how]().then((position) => {
        if (position === undefined) return;
        world.report(`acknowledges ${text} at ${position}`);
        audit.acknowledge(position, text);
      }, (error) => {
        if (error.outcome === "not-done") audit.notDone.push(text);
        throw error;
      }));
  }

  #useSocket(audit: Audit): void {
    const { world } = this.#shared;
    const known = this.#subscriberOf(audit);
    if (known === undefined) {
      const subscriber: Subscriber = {
        name: this.#shared.text("client"),
        client: new Client(),
        sent: [],
      };
      const { name, client } = subscriber;
      client.onMessage = (data) => audit.received(subscriber, JSON.parse(data as string));
      for (const { subscribers } of [this, audit]) subscribers.push(subscriber);
      world.call(
        this.#process,
        `${name} to ${audit.key}`,
        () => client.connect(this.ledger(audit), name),
      );
    } else if (this.#random() < 0.08) {
      world.report(`disconnects ${known.name}`);
      known.client.close(1000);
    } else {
      const text = this.#shared.text("message");
      world.report(`sends ${text} from ${known.name}`);
      known.sent.push(text);
      known.client.send(text);
    }
  }

  /** Faults that are otherwise too rare: a handoff, a broken link, a rejected write. */
  async #injectFault(audit: Audit): Promise<void> {
    const { key } = audit;
    const { world } = this.#shared;
    const { cluster, name } = this.#process;
    const { owner, gateway } = internalsOf(cluster, "simulate").part("objects", objectsPart).host!;
    const draw = this.#random();
    const data = owner.ownedPartitions.get(cluster.partition(key))?.data;
    if (draw < 0.2) {
      world.report(`unlinks ${name} from the owner of ${key}`);
      gateway.routes.get(cluster.partition(key))?.owner?.link.end();
    } else if (draw < 0.6 && data !== undefined) {
      this.#write(audit); // in flight when the next one is refused
      await this.sleep(0.01);
      data.append = () => {
        world.report(`refuses a change on ${name}`);
        Reflect.deleteProperty(data, "append");
        return "overloaded";
      };
      this.#write(audit);
      await this.sleep(0.01);
      this.#write(audit);
    } else {
      const to = this.#pick(cluster.replicas(key).slice(1))?.name ?? name;
      world.report(`moves ${key} to ${to}`);
      const hasSocket = audit.kind === "close" && this.#subscriberOf(audit) !== undefined;
      if (to !== name && this.#random() < (hasSocket ? 0.6 : 0.1)) this.#delayAttach(audit, to);
      cluster.transferLeadership(key, to).catch(() => {});
    }
  }

  #mayStrand({ key }: Audit): boolean {
    return this.#shared.world.counts["strands"] === undefined &&
      runtimeOf(this.#process)!.data.leading(partitionOf(key)) !== undefined;
  }

  /**
   * Expires the owner's lease while it has unreplicated writes, and lets the store's heartbeat
   * detect that before the object does. The timers rarely produce this order.
   */
  async #strandWrite(audit: Audit): Promise<void> {
    const { world } = this.#shared;
    const process = this.#process;
    world.report(`strands a write to ${audit.key} on ${process.name}`);
    world.isolate(process);
    world.after(3 * TIMES.leaseMs, () => world.heal());
    for (let writes = 0; writes < 3; writes++) this.#write(audit);
    await this.sleep(0.01);
    const leading = runtimeOf(process)!.data.leading(partitionOf(audit.key));
    process.sim.setWall(TIMES.leaseMs);
    leading?.step({ type: "heartbeat" });
  }

  /**
   * Partitions this gateway from the next owner long enough to miss a write, but not to drop its
   * sockets.
   */
  #delayAttach(audit: Audit, to: string): void {
    const { world } = this.#shared;
    const { name, addr } = this.#process;
    const owner = world.slots.find((slot) => slot.name === to)!.addr;
    world.report(`cuts ${name} ${to} for a while`);
    world.cut(addr, owner);
    world.after(GATEWAY_TIMEOUT_MS, () => {
      const process = world.living.get(owner);
      const user = process && this.#shared.users.get(process);
      if (user !== undefined && user.#isRunning && process!.sim.awake) user.#write(audit);
    });
    world.after(GATEWAY_TIMEOUT_MS * (1.4 + this.#random()), () => world.reconnect(addr, owner));
  }

  get #isRunning(): boolean {
    return this.#hasStarted && !this.#shared.faultsEnded && !this.#process.closing;
  }

  #subscriberOf({ subscribers }: Audit): Subscriber | undefined {
    return subscribers.find((one) => one.client.isOpen && this.subscribers.includes(one));
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[Math.floor(this.#random() * from.length)];
  }
}
