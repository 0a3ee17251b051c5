import type { ClusterClient } from "../../../cluster/client/client.ts";
import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Cluster } from "../../../cluster/mod.ts";
import { lists, sets } from "../../../cluster/services/collections/mod.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import type { SimClient } from "../clients/client.ts";
import type { Clients } from "../clients/clients.ts";
import { Losses } from "../losses.ts";
import { keyIn, partitionOf, PARTITIONS, type Process, replicaOf, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { type Call, type Command, type Row, violationIn } from "./model.ts";

const NAME = "history";
const TTL_MS = 1_000;
/** Around the sizes at which a collection gets a body, and at which a drop leaves garbage. */
const AMOUNTS = [1, 1, 1, 2, 3, 30, 40, 300];

type Host = Cluster | ClusterClient;

/** One list or set, and all calls of it. */
interface Subject {
  readonly kind: "list" | "set";
  readonly key: string;
  /** Whether its calls set deadlines. */
  readonly expires: boolean;
  readonly calls: Call[];
  /** Its partition was lost, so later responses are not checked. */
  isRetired: boolean;
}

/** Members and a client call lists and sets. Each history must be linearizable, and no entry may outlast its collection. */
export class CollectionCallers implements Workload {
  readonly #world: ClusterWorld;
  readonly #losses: Losses;
  readonly #subjects: Subject[] = [];
  #ticks = 0;
  #items = 0;
  #faultsEnded = false;

  constructor(clients: Clients) {
    const world = this.#world = clients.world;
    this.#losses = new Losses(world.living);
    for (const kind of ["list", "set"] as const) {
      for (const expires of [false, true]) this.#add(kind, expires, world.int(PARTITIONS));
    }
    const client = clients.startFaulty();
    client.run((host) => this.#repeat(client, host, client.random));
  }

  run(process: Process, random: Prng): Promise<void> {
    return this.#repeat(process, process.cluster, random);
  }

  committed(state: State): void {
    for (const partition of this.#losses.committed(state)) {
      for (const subject of this.#current.filter(({ key }) => partitionOf(key) === partition)) {
        subject.isRetired = true;
        this.#add(subject.kind, subject.expires, partition);
      }
    }
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  async finish(): Promise<string | undefined> {
    const world = this.#world, members = [...world.living.values()], { cluster } = members[0]!;
    await world.wait(5 * TTL_MS);
    for (const subject of this.#current) {
      const items = await this.#call(cluster, subject, { type: "range" });
      if (subject.expires && items !== "") {
        await this.#call(cluster, subject, { type: "touch", hasTtl: true });
        await world.wait(5 * TTL_MS);
        const size = await this.#call(cluster, subject, { type: "size" });
        if (size !== "0") return `the ${subject.kind} ${subject.key} has outlived its deadline`;
      }
    }
    for (const { kind, key, calls } of this.#subjects) {
      const violation = violationIn(calls);
      if (violation !== undefined) return `the ${kind} ${key} is not linearizable: ${violation}`;
      world.count("checked", calls.filter(({ result }) => result !== undefined).length);
    }
    await Promise.all([lists(cluster, NAME).clear(), sets(cluster, NAME).clear()]);
    await world.wait(5_000);
    const keeper = members.find((member) =>
      member.cluster.partitions.some(({ id, leader }) =>
        leader?.self && replicaOf(member, id)?.replica.entries.keys().some((k) => k.includes(NAME))
      )
    );
    return keeper && `${keeper.name} keeps items of deleted collections`;
  }

  get #current(): readonly Subject[] {
    return this.#subjects.filter(({ isRetired }) => !isRetired);
  }

  #add(kind: Subject["kind"], expires: boolean, partition: number): void {
    const key = keyIn(partition, `${this.#subjects.length}-`);
    this.#subjects.push({ kind, key, expires, calls: [], isRetired: false });
  }

  async #repeat(process: Process | SimClient, host: Host, random: Prng): Promise<void> {
    for (;;) {
      await sleep(process, 400 * random() ** 2);
      if (this.#faultsEnded || ("closing" in process && process.closing)) return;
      const subject = oneOf(this.#current, random);
      const call = (previous?: Call) =>
        this.#call(host, subject, this.#draw(subject, random), previous).catch((error) => {
          if (!["ClusterError", "StoppedError"].includes(error.name)) throw error;
        });
      await Promise.all([call(), random() < 0.3 && call(subject.calls.at(-1))]);
    }
  }

  #draw({ kind, expires }: Subject, random: Prng): Command {
    const count = oneOf(AMOUNTS, random), draw = random(), hasTtl = expires && random() < 0.3;
    if (draw < 0.04) return { type: "delete" };
    if (draw < 0.08) return { type: "touch", hasTtl };
    if (draw < 0.18) return { type: "size" };
    if (draw < 0.35) return { type: "range" };
    if (draw < 0.55) return { type: "take", count };
    const first = kind === "list" ? (this.#items += count) - count : Math.floor(60 * random());
    const items = Array.from({ length: count }, (_, i) => String(first + i));
    if (kind === "list") {
      const maxLength = draw < 0.7 ? oneOf(AMOUNTS, random) : 500;
      return { type: "push", items, maxLength, hasTtl };
    }
    if (draw < 0.65) return { type: "remove", items };
    return { type: "add", items, score: Math.floor(10 * random()), hasTtl };
  }

  /** @param previous An unfinished call of the same caller. */
  async #call(host: Host, subject: Subject, command: Command, previous?: Call): Promise<string> {
    const call: Call = { command, previous, invoked: ++this.#ticks, returned: Infinity };
    subject.calls.push(call);
    try {
      const result = String(await send(host, subject, command));
      this.#world.count("operations");
      if (!subject.isRetired) Object.assign(call, { result, returned: ++this.#ticks });
      return result;
    } catch (error) {
      call.isRefused = !subject.isRetired && Object(error).outcome === "not-done";
      throw error;
    }
  }
}

function oneOf<T>(values: readonly T[], random: Prng): T {
  return values[Math.floor(random() * values.length)]!;
}

function send(host: Host, { kind, key }: Subject, command: Command): Promise<unknown> {
  const [list, set] = [lists<string>(host, NAME), sets(host, NAME)];
  const either = kind === "list" ? list : set;
  const ttl = "hasTtl" in command && command.hasTtl ? { ttlMs: TTL_MS } : {};
  const rows = (found: readonly { item: string; score: number }[]) =>
    found.map(({ item, score }): Row => [item, score]);
  switch (command.type) {
    case "delete":
    case "size":
      return either[command.type](key);
    case "touch":
      return either.touch(key, ttl);
    case "range":
      return kind === "list" ? list.range(key) : set.range(key).then(rows);
    case "take":
      return kind === "list"
        ? list.shift(key, command.count)
        : set.take(key, command.count).then(rows);
    case "push":
      return list.push(key, command.items, { maxLength: command.maxLength, ...ttl });
    case "add":
      return set.add(key, command.items, { score: command.score, ...ttl });
    case "remove":
      return set.remove(key, command.items);
  }
}
