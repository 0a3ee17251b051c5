import type { State } from "../../../coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { Account } from "../../objects/account.ts";
import { objectBugs } from "../../objects/bugs.ts";
import { type Stage, User } from "../../objects/user.ts";
import { Losses } from "../losses.ts";
import { keyIn, partitionOf, type Process } from "../process.ts";
import type { Scenario, Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** Objects with calls, requests, sockets and alarms: one owner at a time, and nothing acknowledged is lost, doubled or out of order. */
export const scenario: Scenario = { workloads: (world) => [new Ledgers(world)], bugs: objectBugs };

/** Alarms wait for clocks that were set back, and lost sockets close over 5 s. */
const SETTLE_MS = 45_000;

class Ledgers implements Workload, Stage {
  readonly world: ClusterWorld;
  readonly accounts: Account[];
  readonly idleMs: number;
  isCalm = false;
  readonly users: Map<Process, User> = new Map();
  readonly #losses: Losses;
  /** Tokens of different clusters are compared by the judge, which knows when they must grow. */
  readonly #clusters = new Set<string>();
  #texts = 0;

  constructor(world: ClusterWorld) {
    this.world = world;
    this.#losses = new Losses(world.living);
    this.idleMs = world.chance(0.5) ? 300 : 60_000;
    this.accounts = (["close", "close", "resend"] as const)
      .map((kind, at) => new Account(`key${at}${world.int(10)}`, kind, world));
  }

  get active(): readonly Account[] {
    return this.accounts.filter(({ isRetired }) => !isRetired);
  }

  text(prefix: string): string {
    return `${prefix}${++this.#texts}`;
  }

  attach(process: Process, random: Prng): void {
    this.users.set(process, new User(this, process, random));
  }

  run(process: Process): Promise<void> {
    return this.users.get(process)!.run();
  }

  committed(state: State): void {
    const { cluster, partitions } = state;
    for (const partition of this.#losses.committed(state)) this.#replaceAccounts(partition);
    if (cluster !== "") this.#clusters.add(cluster);
    for (const account of this.accounts) {
      const { leader } = partitions[partitionOf(account.key)] ?? {};
      account.token = this.#clusters.size > 1 ? 0 : Math.max(account.token, leader?.token ?? 0);
    }
  }

  /** Audits the ledgers of a lost partition up to the loss, and goes on with new ones. */
  #replaceAccounts(partition: number): void {
    const { world } = this;
    for (const account of this.active.filter(({ key }) => partitionOf(key) === partition)) {
      world.say(`retires ${account.key}: partition ${partition} was lost`);
      world.fail(account.retire());
      this.accounts.push(new Account(keyIn(partition, `${account.key}-`), account.kind, world));
    }
  }

  killed(process: Process): void {
    for (const { client } of this.users.get(process)!.visitors) client.closedWith ??= [1006, ""];
  }

  look(): string | undefined {
    return this.world.excused ? undefined : this.accounts.find(({ overlap }) => overlap)?.overlap;
  }

  calm(): void {
    this.isCalm = true;
  }

  async finish(): Promise<string | undefined> {
    const { world } = this;
    const user = this.users.get([...world.living.values()][0]!)!;
    const untilMs = world.time.nowMs + SETTLE_MS;
    for (const account of this.active) {
      for (;;) {
        const read = await user.ledger(account).read().catch((error) => String(error));
        const missing = typeof read === "string" ? read : account.missing(read);
        if (missing !== undefined && world.time.nowMs < untilMs) await user.sleep(500);
        else {
          world.say(`audits ${account.key}`);
          world.fail(typeof read === "string" ? read : account.violation(read) ?? missing);
          break;
        }
      }
    }
    await user.sleep(1);
    return undefined;
  }
}
