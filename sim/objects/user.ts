import { internalsOf } from "../../cluster/internals.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { GATEWAY_TIMEOUT_MS } from "../../objects/limits.ts";
import { objects } from "../../objects/objects.ts";
import { objectsPart } from "../../objects/part.ts";
import type { Objects, Remote } from "../../objects/types.ts";
import { engineOf, partitionOf, type Process, sleep, TIMES } from "../cluster/process.ts";
import type { ClusterWorld } from "../cluster/world.ts";
import type { Account, Visitor } from "./account.ts";
import { Client } from "./client.ts";
import { type Ledger, ledgerOf, type Site } from "./ledger.ts";

/** What the users of one world share. */
export interface Stage {
  readonly world: ClusterWorld;
  readonly accounts: readonly Account[];
  /** The accounts that are not retired. */
  readonly active: readonly Account[];
  readonly users: ReadonlyMap<Process, User>;
  readonly idleMs: number;
  readonly isCalm: boolean;
  /** A text that nobody has used. */
  text(prefix: string): string;
}

/** The application on one process: it has ledgers, calls them, connects to them, and troubles them. */
export class User implements Site {
  readonly visitors: Visitor[] = [];
  readonly #stage: Stage;
  readonly #process: Process;
  readonly #random: Prng;
  readonly #kinds: Readonly<Record<Account["kind"], Objects<Ledger>>>;
  #hasStarted = false;

  constructor(stage: Stage, process: Process, random: Prng) {
    this.#stage = stage;
    this.#process = process;
    this.#random = random;
    const declare = (kind: Account["kind"]) =>
      objects(process.cluster, kind, (self) => {
        stage.world.say(`makes ${self.key} on ${process.name}`);
        const ledger = ledgerOf(self, stage.accounts.find(({ key }) => key === self.key)!, this);
        return random() < 0.3 ? this.sleep(random() * 100).then(() => ledger) : ledger;
      }, { sockets: kind, idleMs: stage.idleMs });
    this.#kinds = { close: declare("close"), resend: declare("resend") };
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.#process, ms);
  }

  wallMs(): number {
    return this.#process.sim.wallMs();
  }

  add(to: number, text: string): Promise<number> {
    return this.ledger(this.#stage.accounts[to]!).add(text, 0);
  }

  ledger({ kind, key }: Account): Remote<Ledger> {
    return this.#kinds[kind].get(key);
  }

  /** Acts in bursts, so that moves and faults meet much that is under way. */
  async run(): Promise<void> {
    const random = this.#random;
    let account = this.#pick(this.#stage.active)!;
    this.#hasStarted = true;
    while (this.#runs) {
      if (account.isRetired) account = this.#pick(this.#stage.active)!;
      const draw = random();
      if (draw < 0.08) await this.#trouble(account);
      else if (draw < 0.45) this.#write(account);
      else if (draw < 0.53 && this.#mayStrand(account)) await this.#strandWrite(account);
      else this.#visit(account);
      const rests = random() < 0.25;
      if (rests) account = this.#pick(this.#stage.active)!;
      await this.sleep(random() * (rests ? 2_000 : 2 * this.#stage.world.network.latencyMs()));
    }
  }

  #write(account: Account): void {
    const { world, accounts } = this.#stage;
    const how = this.#pick(["call", "call", "slow", "post", "relay", "alarm"] as const)!;
    const text = this.#stage.text(how);
    const ledger = this.ledger(account);
    const ways = {
      call: () => ledger.add(text, 0),
      slow: () => ledger.add(text, this.#random() * 500),
      relay: () =>
        this.ledger(this.#pick(this.#stage.active)!).relay(accounts.indexOf(account), text),
      alarm: () =>
        ledger.plan(text, this.#random() * 3_000).then(() => void account.planned.push(text)),
      async post() {
        const response = await ledger.fetch(
          new Request(`http://localhost/${text}`, { method: "POST" }),
        );
        return response.ok ? Number(response.headers.get("position")) : undefined;
      },
    };
    world.call(this.#process, `${text} to ${account.key}`, () =>
      ways[how]().then((position) => {
        if (position === undefined) return;
        world.say(`acknowledges ${text} at ${position}`);
        account.acknowledge(position, text);
      }, (error) => {
        if (error.outcome === "not-done") account.notDone.push(text);
        throw error;
      }));
  }

  #visit(account: Account): void {
    const { world } = this.#stage;
    const known = this.#visitorOf(account);
    if (known === undefined) {
      const visitor: Visitor = { name: this.#stage.text("client"), client: new Client(), sent: [] };
      const { name, client } = visitor;
      client.onMessage = (data) => account.heard(visitor, JSON.parse(data as string));
      for (const { visitors } of [this, account]) visitors.push(visitor);
      world.call(
        this.#process,
        `${name} to ${account.key}`,
        () => client.connect(this.ledger(account), name),
      );
    } else if (this.#random() < 0.08) {
      world.say(`disconnects ${known.name}`);
      known.client.close(1000);
    } else {
      const text = this.#stage.text("message");
      world.say(`sends ${text} from ${known.name}`);
      known.sent.push(text);
      known.client.send(text);
    }
  }

  /** What the world's own faults bring too seldom: a move, a broken link, a refused change. */
  async #trouble(account: Account): Promise<void> {
    const { key } = account;
    const { world } = this.#stage;
    const { cluster, name } = this.#process;
    const { owner, gate } = internalsOf(cluster, "simulate").part("objects", objectsPart).host!;
    const draw = this.#random();
    const data = owner.reigns.get(cluster.partition(key))?.data;
    if (draw < 0.2) {
      world.say(`unlinks ${name} from the owner of ${key}`);
      gate.routes.get(cluster.partition(key))?.owner?.link.end();
    } else if (draw < 0.6 && data !== undefined) {
      this.#write(account); // under way when the next one is refused
      await this.sleep(0.01);
      data.append = () => {
        world.say(`refuses a change on ${name}`);
        Reflect.deleteProperty(data, "append");
        return "overloaded";
      };
      this.#write(account);
      await this.sleep(0.01);
      this.#write(account);
    } else {
      const to = this.#pick(cluster.replicas(key).slice(1))?.name ?? name;
      world.say(`moves ${key} to ${to}`);
      const hasSocket = account.kind === "close" && this.#visitorOf(account) !== undefined;
      if (to !== name && this.#random() < (hasSocket ? 0.6 : 0.1)) this.#comeLate(account, to);
      const giveUp = new AbortController(); // two who want different leaders would never end
      void this.sleep(200).then(() => giveUp.abort());
      cluster.transferLeadership(key, to, { signal: giveUp.signal }).catch(() => {});
    }
  }

  #mayStrand({ key }: Account): boolean {
    return this.#stage.world.counts["strands"] === undefined &&
      engineOf(this.#process)!.data.leading(partitionOf(key)) !== undefined;
  }

  /**
   * The owner's lease expires with writes that no replica has received, and the store's heartbeat notices it before the object does. Left to
   * the timers, that order is rare.
   */
  async #strandWrite(account: Account): Promise<void> {
    const { world } = this.#stage;
    const process = this.#process;
    world.say(`strands a write to ${account.key} on ${process.name}`);
    world.isolate(process);
    world.after(3 * TIMES.leaseMs, () => world.heal());
    for (let writes = 0; writes < 3; writes++) this.#write(account);
    await this.sleep(0.01);
    const leading = engineOf(process)!.data.leading(partitionOf(account.key));
    process.sim.setWall(TIMES.leaseMs);
    leading?.replication.beat();
  }

  /** Keeps this gate from the next owner until that has written without it, but not until the gate gives its sockets up. */
  #comeLate(account: Account, to: string): void {
    const { world } = this.#stage;
    const { name, addr } = this.#process;
    const owner = world.slots.find((slot) => slot.name === to)!.addr;
    world.say(`cuts ${name} ${to} for a while`);
    world.cut(addr, owner);
    world.after(GATEWAY_TIMEOUT_MS, () => {
      const process = world.living.get(owner);
      const user = process && this.#stage.users.get(process);
      if (user !== undefined && user.#runs && process!.sim.awake) user.#write(account);
    });
    world.after(GATEWAY_TIMEOUT_MS * (1.4 + this.#random()), () => world.mend(addr, owner));
  }

  get #runs(): boolean {
    return this.#hasStarted && !this.#stage.isCalm && !this.#process.closing;
  }

  #visitorOf({ visitors }: Account): Visitor | undefined {
    return visitors.find((one) => one.client.isOpen && this.visitors.includes(one));
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[Math.floor(this.#random() * from.length)];
  }
}
