// @ts-nocheck: test code
/**
 * Inputs, effects and messages of a core as lines of a transcript.
 *
 * @module
 */
import type { ConfigChange, RaftEffect, RaftInput } from "../contract.ts";
import type { ClusterConfig, Entry } from "../entry.ts";
import type { Message } from "../message.ts";

const decoder = new TextDecoder();

/** Formats an input. */
export function inputText(input: RaftInput): string {
  switch (input.type) {
    case "message":
    case "snapshotReceived":
      return `gets ${messageText(input.message)}`;
    case "propose":
      return `proposes #${input.proposal} ${
        input.commands.map((c) => decoder.decode(c)).join(" ")
      }`;
    case "changeConfig":
      return `changes #${input.proposal} ${changeText(input.change)}`;
    case "readIndex":
      return `reads #${input.read}`;
    case "persisted":
      return `wrote ${input.token}`;
    case "applied":
      return `applied ${input.index}`;
    case "restored":
      return `restored ${input.index}`;
    case "snapshotTaken":
      return `took snapshot ${input.meta.index}/${input.meta.term}`;
    case "transferLeadership":
      return `transfers to ${input.to ?? "any voter"}`;
    case "unreachable":
      return `cannot reach ${input.node}`;
    case "snapshotSent":
      return `sent a snapshot to ${input.node}: ${input.ok ? "ok" : "failed"}`;
    default:
      return input.type;
  }
}

function changeText(change: ConfigChange): string {
  if (change.type === "leaveJoint") return "leave";
  const sign = { addVoter: "+", addLearner: "~", remove: "-" } as const;
  return `${change.changes.map((c) => sign[c.type] + c.id).join(" ")} (${change.transition})`;
}

/** Formats an effect. */
export function effectText(effect: RaftEffect): string {
  switch (effect.type) {
    case "send":
      return `send ${messageText(effect.message)}`;
    case "persist": {
      const parts = [`write ${effect.token}${effect.sync ? "" : " (no sync)"}`];
      if (effect.resetLog) parts.push("reset");
      if (effect.truncateFrom !== undefined) parts.push(`truncate from ${effect.truncateFrom}`);
      if (effect.entries.length > 0) parts.push(entriesText(effect.entries));
      const { hardState: hard, snapshot } = effect;
      if (hard !== undefined) {
        parts.push(`term ${hard.term} vote ${hard.votedFor ?? "-"} commit ${hard.commit}`);
      }
      if (snapshot !== undefined) parts.push(`snapshot ${snapshot.index}/${snapshot.term}`);
      if (parts.length === 1) parts.push("barrier");
      return parts.join(" · ");
    }
    case "apply":
      return `apply ${entriesText(effect.entries)}`;
    case "restore":
      return `restore ${effect.meta.index}/${effect.meta.term}`;
    case "sendSnapshot":
      return `send a snapshot to ${effect.to}, at least ${effect.atLeast}`;
    case "compact":
      return `compact through ${effect.through}`;
    case "proposed":
      return `proposed #${effect.proposal} at ${effect.firstIndex}/${effect.term}`;
    case "rejected":
      return `rejected #${effect.proposal}: ${effect.reason}${
        effect.detail === "" ? "" : ` (${effect.detail})`
      }${effect.leader === undefined ? "" : `, ${effect.leader} leads`}`;
    case "readReady":
      return `read #${effect.read} at ${effect.index}`;
    case "readFailed":
      return `read #${effect.read} fails: ${effect.reason}`;
    case "role":
      return `${effect.role} in term ${effect.term}, leader ${effect.leader ?? "-"}`;
    case "config":
      return `config ${configText(effect.config)} at ${effect.index}${
        effect.committed ? ", committed" : ""
      }`;
    case "transferEnded":
      return `transfer ended: ${effect.ok ? "ok" : effect.reason}`;
    case "refused":
      return `refused: ${effect.reason}: ${effect.detail}`;
    case "halt":
      return `HALT ${effect.detail}`;
  }
}

function configText(config: ClusterConfig): string {
  const learners = config.learners.length > 0 ? ` learners ${config.learners.join(" ")}` : "";
  if (config.votersOutgoing.length === 0) return `(${config.voters.join(" ")})${learners}`;
  const next = config.learnersNext.length > 0 ? ` next ${config.learnersNext.join(" ")}` : "";
  return `(${config.voters.join(" ")})&(${config.votersOutgoing.join(" ")})${learners}${next}${
    config.autoLeave ? " auto" : ""
  }`;
}

/** Formats entries as `index/term`, followed by any non-default contents. */
export function entriesText(entries: readonly Entry[]): string {
  return `[${
    entries.map(({ index, term, kind, data }) => {
      const what = kind === "command"
        ? ` ${decoder.decode(data)}`
        : kind === "noop"
        ? " -"
        : " config";
      return `${index}/${term}${what === ` ${index}/${term}` ? "" : what}`;
    }).join(", ")
  }]`;
}

/** Formats a message. */
export function messageText(m: Message): string {
  const head = `${m.from}→${m.to} ${m.type}${m.term === 0 ? "" : ` term ${m.term}`}`;
  switch (m.type) {
    case "append":
      return `${head} after ${m.prevIndex}/${m.prevTerm} commit ${m.commit} ${
        entriesText(m.entries)
      }`;
    case "appendReply":
      return m.rejected
        ? `${head} rejects ${m.index}, try ${m.hintIndex}/${m.hintTerm}`
        : `${head} matches ${m.index}`;
    case "heartbeat":
      return `${head} commit ${m.commit} round ${m.round}`;
    case "heartbeatReply":
      return `${head} round ${m.round}`;
    case "vote":
      return `${head}${m.preVote ? " pre" : ""}${
        m.transfer ? " transfer" : ""
      } last ${m.lastIndex}/${m.lastTerm}`;
    case "voteReply":
      return `${head}${m.preVote ? " pre" : ""} ${m.granted ? "granted" : "refused"}`;
    case "timeoutNow":
      return head;
    case "snapshot":
      return `${head} ${m.meta.index}/${m.meta.term} ${configText(m.meta.config)}`;
    case "readIndex":
      return `${head}`;
    case "readIndexReply":
      return `${head} ${m.index}`;
  }
}
