// @ts-nocheck: test code
/**
 * Data-driven tests: commands for a small {@link Cluster}, followed by their expected output.
 *
 * Blank lines separate blocks. A block has one command or `#` comment per line, then `----`, then
 * the output.
 *
 * ```txt
 * start a b c [x] [l~] [logs=a:2.2,b:2] [disk=slow] [apply=slow] [setting=value …]   `[x]` starts blank, `l~` is a learner
 * campaign a · propose a x y · change a +d -b [joint|explicit] [expect=1] · leave a · read a · transfer a [b] · forget a
 * unreachable a b · snapshot a · wait 100 · run 1000 · drain · deliver [filter] · drop [filter] · dup [filter]
 * flush a [1] · apply a · crash a [kept] · restart a · partition a b · heal · send from=b to=a type=heartbeat term=2 …
 * status [a …] · progress a · log [a …] · network
 * ```
 *
 * A filter is any of `from=`, `to=`, `type=` and `count=`. `wait` advances time and fires due timers
 * once; `run` also drains at each deadline. The prefix `quiet` suppresses a command's output. The
 * election timeout is T for the first member, 1.1 T for the second, and so on.
 *
 * @module
 */
import { bytesOf, Cluster, stateWith } from "./_harness.ts";
import type { Member } from "./_harness_member.ts";
import { effectText, entriesText, inputText, messageText } from "./_harness_format.ts";
import type { ConfigChange, MemberChange, RaftEffect, RaftInput } from "../contract.ts";
import type { Entry, NodeId } from "../entry.ts";
import type { Message } from "../message.ts";
import type { RaftOptions } from "../options.ts";

/**
 * Runs a transcript and returns it with the actual output.
 *
 * @returns It, with the output that its commands have now.
 */
export function runTranscript(file: string): string {
  const runner = new Runner();
  const blocks = file.replaceAll("\r\n", "\n").trimEnd().split(/\n\n+/);
  return blocks.map((block) => {
    const [commands] = block.split("\n----");
    if (!block.includes("\n----")) return block;
    const output = commands!.split("\n").filter((line) => line !== "" && !line.startsWith("#"))
      .flatMap((line) => runner.runLine(line));
    return `${commands}\n----\n${output.length === 0 ? "ok" : output.join("\n")}`;
  }).join("\n\n") + "\n";
}

class Runner {
  #cluster = new Cluster({ members: [] });
  #out: string[] = [];
  #read = 0;
  #proposal = 0;
  #isQuiet = false;

  /** Runs one command and returns its output. @returns What it shows. */
  runLine(line: string): readonly string[] {
    this.#out = [];
    this.#isQuiet = line.startsWith("quiet ");
    const [command, ...words] = line.replace(/^quiet /, "").split(" ").filter((w) => w !== "");
    try {
      this.#run(command!, words);
    } catch (error) {
      this.#out.push(`error: ${error instanceof Error ? error.message : error}`);
    }
    return this.#out;
  }

  #run(command: string, words: readonly string[]): void {
    const cluster = this.#cluster;
    const [id = ""] = words;
    const options = new Map(
      words.filter((w) => w.includes("=")).map((w) => w.split("=") as [string, string]),
    );
    const names = words.filter((w) => !w.includes("="));
    switch (command) {
      case "start":
        return this.#start(names, options);
      case "campaign":
        return this.#step(id, { type: "campaign" });
      case "propose":
        return this.#step(id, {
          type: "propose",
          proposal: ++this.#proposal,
          commands: names.slice(1).map(bytesOf),
        });
      case "change":
      case "leave": {
        const expected = options.get("expect");
        return this.#step(id, {
          type: "changeConfig",
          proposal: ++this.#proposal,
          change: command === "leave" ? { type: "leaveJoint" } : parseChange(names.slice(1)),
          ...(expected !== undefined && { expectedConfigIndex: Number(expected) }),
        });
      }
      case "read":
        return this.#step(id, { type: "readIndex", read: ++this.#read });
      case "transfer":
        return this.#step(id, {
          type: "transferLeadership",
          ...(names[1] !== undefined && { to: names[1] }),
        });
      case "forget":
        return this.#step(id, { type: "forgetLeader" });
      case "unreachable":
        return this.#step(id, { type: "unreachable", node: names[1]! });
      case "snapshot":
        cluster.snapshot(id);
        return;
      case "wait":
        cluster.now += Number(id);
        for (const member of cluster.members.values()) {
          if (member.isUp && member.core.deadline <= cluster.now) {
            this.#step(member.id, { type: "timeout" });
          }
        }
        return;
      case "run":
        return cluster.advance(Number(id));
      case "drain":
        return cluster.drain();
      case "deliver":
        for (const message of this.#matching(options)) cluster.deliver(message);
        return;
      case "drop":
        for (const message of this.#matching(options)) {
          if (!this.#isQuiet) this.#out.push(`lost ${messageText(message)}`);
          cluster.lose(message);
        }
        return;
      case "dup":
        for (const message of this.#matching(options)) cluster.receive(message);
        return;
      case "flush":
        return cluster.flush(id, names[1] === undefined ? Infinity : Number(names[1]));
      case "apply":
        return cluster.apply(id);
      case "crash":
        return cluster.crash(id, Number(names[1] ?? 0));
      case "restart":
        cluster.restart(id);
        return;
      case "partition": {
        const side = new Set(names);
        cluster.filter = (m) => side.has(m.from) === side.has(m.to);
        return;
      }
      case "heal":
        return cluster.heal();
      case "send":
        return cluster.receive(messageOf(options));
      case "status":
        return this.#status(names);
      case "progress":
        for (const p of cluster.at(id).core.status.progress) {
          const inflight = p.inflightMessages > 0 ? ` inflight ${p.inflightMessages}` : "";
          const departing = p.isDeparting ? " departing" : "";
          this.#out.push(
            `${p.id}: ${p.state} match ${p.match} next ${p.next}${inflight}${departing}`,
          );
        }
        return;
      case "log":
        for (const member of this.#named(names)) {
          const { entries, snapshot } = member.written;
          const base = snapshot === undefined ? "" : `snapshot ${snapshot.index}/${snapshot.term} `;
          this.#out.push(`${member.id}: ${base}${entriesText(entries)}`);
        }
        return;
      case "network":
        this.#out.push(...cluster.network.map(messageText));
        return;
      default:
        throw new Error(`unknown command ${command}`);
    }
  }

  #start(names: readonly string[], options: ReadonlyMap<string, string>): void {
    const plain = names.filter((name) => !name.startsWith("["));
    const initialMembers = plain.map((name) => ({
      id: name.replace("~", ""),
      address: `${name.replace("~", "")}:1`,
      voter: !name.endsWith("~"),
    }));
    const blank = names.filter((name) => name.startsWith("[")).map((name) => name.slice(1, -1));
    const settings: Record<string, unknown> = {};
    for (const [key, value] of options) {
      if (!["logs", "disk", "apply"].includes(key)) settings[key] = JSON.parse(value);
    }
    const logs = options.get("logs")?.split(",").map((log) => log.split(":") as [string, string]);
    const ids = [...initialMembers.map(({ id }) => id), ...blank];
    this.#cluster = new Cluster({
      members: logs === undefined ? initialMembers : [],
      blank,
      options: settings as RaftOptions,
      immediateDisk: options.get("disk") !== "slow",
      immediateApply: options.get("apply") !== "slow",
      draws: Object.fromEntries(ids.map((id, i) => [id, () => i / 10])),
    });
    const latest = Math.max(1, ...logs?.flatMap(([, log]) => log.split(".").map(Number)) ?? []);
    for (const [id, log] of logs ?? []) {
      const terms = log === "" ? [] : log.split(".").map(Number);
      this.#cluster.add(id, stateWith(ids, terms, { term: latest }));
    }
    this.#read = 0;
    this.#proposal = 0;
    this.#cluster.onStep = (member, input, effects) => this.#record(member, input, effects);
    // Apply previously committed entries, so that no deadline is due.
    for (const id of ids) this.#cluster.at(id).core.step({ type: "forgetLeader" }, 0);
    for (const member of this.#cluster.members.values()) {
      const { commitIndex } = member.core.status;
      member.applied.push(...member.disk.entries.filter((entry) => entry.index <= commitIndex));
      member.core.step({ type: "applied", index: commitIndex }, 0);
    }
  }

  #step(id: NodeId, input: RaftInput): void {
    this.#cluster.step(id, input);
  }

  #named(names: readonly string[]): readonly Member[] {
    return names.length > 0
      ? names.map((name) => this.#cluster.at(name))
      : [...this.#cluster.members.values()];
  }

  #matching(options: ReadonlyMap<string, string>): readonly Message[] {
    const fits = (m: Message) =>
      (["from", "to", "type"] as const).every((key) =>
        options.get(key) === undefined || options.get(key) === m[key]
      );
    return this.#cluster.network.filter(fits).slice(0, Number(options.get("count") ?? Infinity));
  }

  #status(names: readonly string[]): void {
    for (const member of this.#named(names)) {
      if (!member.isUp) {
        this.#out.push(`${member.id}: down`);
        continue;
      }
      const s = member.core.status;
      this.#out.push(
        `${s.id}: ${s.role} term ${s.term} leader ${s.leader ?? "-"} voted ${s.votedFor ?? "-"}` +
          ` log ${s.firstIndex}–${s.lastIndex} durable ${s.durableIndex}` +
          ` commit ${s.commitIndex} applied ${s.appliedIndex}`,
      );
    }
  }

  #record(member: Member, input: RaftInput, effects: readonly RaftEffect[]): void {
    if (this.#isQuiet) return;
    // Omit plain completion notices.
    const isBookkeeping = input.type === "applied" || input.type === "persisted";
    if (isBookkeeping && effects.length === 0) return;
    this.#out.push(`${member.id} ${inputText(input)}`);
    for (const effect of effects) this.#out.push(`  ${effectText(effect)}`);
  }
}

function parseChange(words: readonly string[]): ConfigChange {
  const transition = (["joint", "explicit"] as const).find((word) => words.includes(word)) ??
    "auto";
  const changes = words.filter((word) => /^[+~-]/.test(word)).map((word): MemberChange => {
    const id = word.slice(1);
    if (word[0] === "-") return { type: "remove", id };
    return { type: word[0] === "+" ? "addVoter" : "addLearner", id, address: `${id}:1` };
  });
  return { type: "change", changes, transition };
}

/** Builds a message from `key=value` pairs, parsing numbers, booleans and `entries=2/3,3/3`. */
function messageOf(options: ReadonlyMap<string, string>): Message {
  const message: Record<string, unknown> = {};
  for (const [key, value] of options) {
    if (key === "entries") {
      message[key] = value === "" ? [] : value.split(",").map((at): Entry => {
        const [index, term] = at.split("/").map(Number);
        return { index: index!, term: term!, kind: "command", data: bytesOf(at) };
      });
    } else if (value === "true" || value === "false") message[key] = value === "true";
    else message[key] = /^\d+$/.test(value) ? Number(value) : value;
  }
  return message as unknown as Message;
}
