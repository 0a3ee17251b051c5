import type { Cluster, Partition } from "../../cluster/mod.ts";

/** Rebuilds a view from events alone, and checks that it equals the member's view. */
export class EventChecker {
  readonly #cluster: Cluster;
  #members: Map<string, boolean> | undefined;
  #partitions: string[] = [];
  #version = 0;
  #violation: string | undefined;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const known = (name: string, live: boolean | undefined, event: string) => {
      if (this.#members !== undefined && this.#members.get(name) !== live) {
        this.#violation ??= `received '${event}' for ${name}, which was ${
          wordOf(this.#members.get(name))
        }`;
      }
    };
    cluster.addEventListener("join", ({ detail: { member } }) => {
      known(member.name, undefined, "join");
      this.#members?.set(member.name, member.live);
    });
    cluster.addEventListener("leave", ({ detail: { member } }) => {
      known(member.name, false, "leave");
      this.#members?.delete(member.name);
    });
    cluster.addEventListener("down", ({ detail: { member } }) => {
      known(member.name, true, "down");
      this.#members?.set(member.name, false);
    });
    cluster.addEventListener("up", ({ detail: { member } }) => {
      known(member.name, false, "up");
      this.#members?.set(member.name, true);
    });
    cluster.addEventListener("partitionChange", ({ detail: { before, after } }) => {
      if (this.#members === undefined) return;
      const [was, knew] = [describeReplicas(before), this.#partitions[after.id]];
      if (was !== knew) {
        this.#violation ??=
          `received an event in which ${after.id} was previously ${was}, not ${knew}`;
      }
      if (was === describeReplicas(after)) {
        this.#violation ??= `received a change event for the unchanged partition ${after.id}`;
      }
      this.#partitions[after.id] = describeReplicas(after);
    });
  }

  /** Returns any violation. Call it only after pending events have been dispatched. */
  check(): string | undefined {
    const { version, members, partitions } = this.#cluster;
    if (version === this.#version || this.#violation !== undefined) return this.#violation;
    this.#version = version;
    if (this.#members === undefined) {
      this.#members = new Map(members.map(({ name, live }) => [name, live]));
      this.#partitions = partitions.map(describeReplicas);
      return undefined;
    }
    const shown = members.map(({ name, live }) => `${name} ${wordOf(live)}`).join();
    const derived = [...this.#members].sort(([a], [b]) => a < b ? -1 : 1)
      .map(([name, live]) => `${name} ${wordOf(live)}`).join();
    if (shown !== derived) {
      return this.#violation = `shows ${shown}, but its events imply ${derived}`;
    }
    const other = partitions.find((one, id) => describeReplicas(one) !== this.#partitions[id]);
    return other &&
      (this.#violation = `shows that ${other.id} is ${
        describeReplicas(other)
      }, but its events imply ${this.#partitions[other.id]}`);
  }
}

function wordOf(live: boolean | undefined): string {
  return live === undefined ? "out" : live ? "live" : "down";
}

function describeReplicas({ leader, replicas }: Partition): string {
  return `led by ${leader?.name} and held by ${replicas.map(({ name }) => name).sort().join("+")}`;
}
