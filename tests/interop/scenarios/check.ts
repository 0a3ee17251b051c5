import { delay } from "@std/async";
import type { PacketMessage } from "../../../gossip/swim/messages.ts";
import type { Cluster, Member } from "../cluster.ts";
import type { RawNode, Received } from "../raw_node.ts";

/** The node under test. */
export class Check {
  readonly to: string;
  readonly name: string;
  readonly raw: RawNode;
  readonly outside: boolean;
  current = "";
  count = 0;
  readonly #cluster: Cluster;
  readonly #member: Member;

  constructor(cluster: Cluster, member: Member, raw: RawNode) {
    this.#cluster = cluster;
    this.#member = member;
    this.to = member.addr;
    this.name = member.name;
    this.outside = member.kind.outside;
    this.raw = raw;
  }

  /** Runs one check. */
  async that(what: string, execute: (since: number) => Promise<void>): Promise<void> {
    this.current = what;
    await execute(performance.now());
    this.count++;
  }

  equal(actual: unknown, expected: unknown, what: string): void {
    if (JSON.stringify(actual) !== JSON.stringify(expected)) {
      throw new Error(
        `${what} is ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`,
      );
    }
  }

  /** Sends messages, and waits until they are processed. */
  async send(...messages: readonly PacketMessage[]): Promise<void> {
    this.raw.send(this.to, ...messages);
    await this.settled();
  }

  /** Waits until the sent messages are processed, which memberlist does on a separate goroutine. */
  async settled(): Promise<void> {
    await this.raw.settle(this.to, this.name);
    await delay(50);
  }

  /** The node's record of a name, read by a push/pull. */
  async record(name: string): Promise<string> {
    const { nodes } = await this.raw.pushPull(this.to);
    const node = nodes.find((one) => one.name === name);
    if (node === undefined) return "unknown";
    return `${["alive", "suspect", "dead", "left"][node.state]} @${node.incarnation}`;
  }

  /** The node's peer list entry for a name. */
  async listed(name: string): Promise<string> {
    const { peers = [] } = await this.#member.program.request({ do: "peers" });
    const peer = peers.find((one) => one.name === name);
    return peer === undefined ? "no peer" : peer.state;
  }

  /** Whether something was gossiped; waits for two rounds. */
  async gossiped(since: number, accepts: (received: Received) => boolean): Promise<boolean> {
    await delay(450);
    return this.raw.since(since).some(accepts);
  }
}
