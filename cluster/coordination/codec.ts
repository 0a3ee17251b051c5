/**
 * The control plane's names on disk and on the wire, which earlier releases have fixed. Each table
 * maps a name in the code to its stored name; all other names are stored as they are. Every state,
 * command and control message passes through here when it enters or leaves a process.
 *
 * @module
 */
import {
  elements,
  fields,
  type Renaming,
  tags,
  UNCHANGED,
  variants,
} from "../../kit/pure/renaming.ts";
import type { MessageCodec } from "../../transport/rpc/json/json_rpc.ts";
import type {
  CommandRequest,
  ControllerRequest,
  JoinRequest,
  MemberRequest,
  PeerRequest,
  PeerResponse,
  RenewRequest,
  TermRequest,
} from "./controller/messages.ts";
import type { ReplicaQuery, ReplicaReport } from "./controller/replica_query.ts";
import type { ClusterSummary, Hello } from "./core/bootstrap/hello.ts";
import type * as commands from "./core/commands.ts";
import type { Command } from "./core/commands.ts";
import type {
  Leadership,
  MemberRecord,
  PartitionRecord,
  Profile,
  RebalanceRecord,
  Replica,
  Revocation,
  Session,
  SettingRecord,
  State,
} from "./core/state.ts";
import type { Announcement } from "./gossip/core/announcement.ts";
import type { MemberIdentity } from "./storage/member_storage.ts";

const PROFILE_NAMES = { hasAppData: "copies" } as const;
const PROFILE = fields<Profile>(PROFILE_NAMES);

const MEMBER = fields<MemberRecord>(
  { ...PROFILE_NAMES, lastProcessId: "lastStart" },
  {
    session: fields<Session>({ processId: "start" }),
    leaving: tags<NonNullable<MemberRecord["leaving"]>>({
      permanently: "for-good",
      temporarily: "returns",
    }),
  },
);

const REPLICAS = elements(fields<Replica>({ addedVersion: "added" }));

const PARTITION = fields<PartitionRecord>({
  version: "number",
  inSync: "synced",
  lagging: "behind",
  nextLeader: "next",
  hasData: "data",
  storeGeneration: "stored",
  minInSync: "floor",
  recovering: "doubt",
  recoveryVersion: "chosen",
  lossVersion: "lost",
  persistedGeneration: "persisted",
}, {
  inSync: REPLICAS,
  lagging: REPLICAS,
  displaced: REPLICAS,
  leader: fields<Leadership>({ epoch: "token" }),
});

/** A setting, which has a key of its own in etcd and PostgreSQL. */
export const SETTING: Renaming<SettingRecord> = fields({ version: "number" });

/** The state in Raft snapshots, etcd, PostgreSQL, `state.json` and `member.json`. */
export const STATE: Renaming<State> = fields({
  baseVersion: "base",
  rebootstrapped: "anew",
  deduplication: "writers",
}, {
  members: elements(MEMBER),
  partitions: elements(PARTITION),
  rebalance: fields<RebalanceRecord>({ version: "number" }),
  settings: elements(SETTING),
  revocations: elements(fields<Revocation>({ version: "number" })),
});

const PARTITION_CHANGE = fields<commands.PartitionChange>({
  expectedVersion: "on",
  inSync: "synced",
  lagging: "behind",
  nextLeader: "next",
  recovered: "chosen",
  unreachable: "silent",
  replicaLost: "gone",
});

const COMMAND_TYPES = { bootstrap: "found", markInSync: "copied" } as const;

const BATCHED_COMMANDS = {
  markInSync: fields<commands.MarkInSync>({ replicas: "copies", expectedVersion: "on" }),
  release: fields<commands.Release>({ epochs: "tokens" }),
  store: fields<commands.BeginStore>({ epoch: "token" }),
  storeMany: fields<commands.BeginStores>({ epochs: "tokens" }),
} satisfies Record<commands.BatchedCommand["type"], unknown>;

/** A command in the Raft log, or in a request to the controller. */
export const COMMAND: Renaming<Command> = variants(COMMAND_TYPES, {
  ...BATCHED_COMMANDS,
  batch: fields<commands.Batch>(
    {},
    { commands: elements(variants<Command>(COMMAND_TYPES, BATCHED_COMMANDS)) },
  ),
  bootstrap: fields<commands.BootstrapCommand>({ baseVersion: "base" }),
  join: fields<commands.Join>({}, { profile: PROFILE }),
  open: fields<commands.Open>({ processId: "start" }, { profile: PROFILE }),
  update: fields<commands.Update>({}, { profile: PROFILE }),
  assign: fields<commands.Assign>(
    { allowsLeaders: "calm", endsRebalance: "settled" },
    { changes: elements(PARTITION_CHANGE) },
  ),
  set: fields<commands.SetSetting>({ expectedVersion: "on" }),
  persisted: fields<commands.MarkPersisted>({ epochs: "tokens" }),
});

/** `member.json`. With etcd and PostgreSQL it includes the latest state. */
export const IDENTITY: Renaming<MemberIdentity & { readonly state?: State }> = fields(
  { incarnation: "life", formerCluster: "only" },
  { state: STATE },
);

/** The value that a member of a `gossip()` cluster publishes. */
export const ANNOUNCEMENT: Renaming<Announcement> = fields({
  ...PROFILE_NAMES,
  completeReplicas: "whole",
});

const HELLO = fields<PeerRequest>(
  {},
  {
    hello: fields<Hello>(
      {
        incarnation: "life",
        processId: "start",
        probers: "askers",
        formerCluster: "only",
        isRequesterMember: "knowsYou",
      },
      { cluster: fields<ClusterSummary>({ hasLeader: "works" }) },
    ),
  },
);

const REQUEST_TYPES = { depart: "bye" } as const;

const CONTROLLER_REQUESTS = {
  join: fields<JoinRequest>({}, { profile: PROFILE }),
  renew: fields<RenewRequest>({ processId: "start" }, { profile: PROFILE }),
  command: fields<CommandRequest>({}, { command: COMMAND }),
};

const REQUEST = variants<PeerRequest | TermRequest>(REQUEST_TYPES, {
  ...CONTROLLER_REQUESTS,
  hello: HELLO,
  superseded: HELLO,
  controller: fields<TermRequest>(
    { request: "question" },
    { request: variants<ControllerRequest>(REQUEST_TYPES, CONTROLLER_REQUESTS) },
  ),
  member: fields<MemberRequest>(
    { request: "question" },
    {
      request: variants<ReplicaQuery>(
        { replicas: "copies" },
        { replicas: fields<ReplicaQuery>({ epoch: "reign" }) },
      ),
    },
  ),
});

const RESPONSE = variants<PeerResponse>(
  {},
  { hello: HELLO, older: fields<PeerResponse>({ incarnation: "life" }) },
);

const REPLICA_REPORTS = elements(
  fields<ReplicaReport>({ replicaId: "copy", hasAppData: "isCarried" }),
);

/** The RPC between members of `raft()`, `etcd()` and `postgres()`. */
export const MESSAGES: MessageCodec = {
  request: REQUEST,
  responseTo(message) {
    const { type, request } = Object(message);
    if (type === "member") return request?.type === "replicas" ? REPLICA_REPORTS : UNCHANGED;
    return type === "state" ? STATE : RESPONSE;
  },
};

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true });

/** Serializes a command for the Raft log. */
export function encodeCommand(command: Command): Uint8Array {
  return encoder.encode(JSON.stringify(COMMAND.encode(command)));
}

/** Parses a command. Returns `undefined` if the bytes are malformed. */
export function decodeCommand(bytes: Uint8Array): Command | undefined {
  try {
    const value: unknown = JSON.parse(decoder.decode(bytes));
    return typeof value === "object" && value !== null && "type" in value
      ? COMMAND.decode(value)
      : undefined;
  } catch {
    return undefined;
  }
}
