/**
 * Requests and responses of the control plane.
 *
 * @module
 */
import type { Command, Outcome } from "../core/commands.ts";
import { isLevelTooLow } from "../core/levels.ts";
import type { Hello } from "../core/bootstrap/hello.ts";
import type { Verdict } from "../core/controller_term.ts";
import type { Proof } from "../core/deletion.ts";
import type { MemoryReport } from "../core/replicas/partition_sizes.ts";
import type { MemberId, Profile } from "../core/state.ts";

/** Sent by a new member or a new incarnation. */
export interface JoinRequest {
  readonly type: "join";
  readonly member: MemberId;
  readonly profile: Profile;
  /** The configured value, if any. It must match the cluster's. */
  readonly partitions?: number;
  readonly hash?: string;
  /** The name is a default that no directory records. */
  readonly mayRename?: true;
}

/** Renews a member's session, or opens one. */
export interface RenewRequest extends Pick<JoinRequest, "partitions" | "hash"> {
  readonly type: "renew";
  readonly cluster: string;
  readonly member: MemberId;
  readonly processId: string;
  /** The previous renewal got no response, or the event loop is slow, so this one must not wait for a batch. */
  readonly urgent?: true;
  /** Live members that do not respond to this one. */
  readonly unreachable?: readonly MemberId[];
  /** The version at which this member's state is stuck. */
  readonly staleVersion?: number;
  /** The longer lease that a slow member asks for. */
  readonly extendedLeaseMs?: number;
  /** Only clusters with zones send it. */
  readonly memory?: MemoryReport;
  /** The member's Raft term when it sent this, which may spare the controller a round of heartbeats. */
  readonly term?: number;
  /** With Raft: the version of the member's state, which may be of another history. */
  readonly version?: number;
  /** The member has a replica that was loaded from its disk, and is not compared with another yet. */
  readonly uncompared?: true;
  readonly profile: Profile;
}

/** Asks the controller to commit a command. */
export interface CommandRequest {
  readonly type: "command";
  readonly cluster: string;
  readonly command: Command;
}

/** Sent by a member that shuts down, after its handoff. */
export interface DepartRequest {
  readonly type: "depart";
  readonly cluster: string;
  readonly member: MemberId;
  readonly session: number;
  /** Whether it stays a member. */
  readonly returns: boolean;
}

/** Reports that a session's process has dropped its lease and exited. */
export interface ExitReport {
  readonly type: "exited";
  readonly cluster: string;
  readonly session: number;
}

/** Sent by a member with damaged files, before it joins. */
export interface ConfirmRequest {
  readonly type: "confirm";
  /** The lineage of the cluster that the files belong to. */
  readonly lineage: string;
  readonly member: MemberId;
  /** Whether its replicas are intact, so that a new incarnation could take them over. */
  readonly keepsReplicas: boolean;
}

/** Requests to the controller. */
export type ControllerRequest =
  | JoinRequest
  | RenewRequest
  | CommandRequest
  | DepartRequest
  | ConfirmRequest
  | ExitReport;

/**
 * With etcd or PostgreSQL: a request addressed to one term, since the address may by now
 * belong to another cluster's controller.
 */
export interface TermRequest {
  readonly type: "controller";
  readonly holder: string;
  readonly request: ControllerRequest;
}

/** A request for the layers above the strategy. */
export interface MemberRequest {
  readonly type: "member";
  readonly request: unknown;
}

/** All requests between members of `raft()`. */
export type PeerRequest =
  | { readonly type: "hello"; readonly hello: Hello }
  /** The sender stops, because of this hello from the successor of `cluster`. */
  | { readonly type: "superseded"; readonly cluster: string; readonly hello: Hello }
  /** Returns the process id, or with `member` its whereabouts. */
  | { readonly type: "who"; readonly member?: MemberId }
  | MemberRequest
  | ControllerRequest;

/** Responses of the controller. */
export type ControllerResponse =
  /** Another member is the controller, possibly at this address. */
  | { readonly type: "notController"; readonly addr?: string | undefined }
  | {
    readonly type: "joined";
    readonly cluster: string;
    readonly partitions: number;
    readonly hash: string;
  }
  | Verdict
  | { readonly type: "confirmed"; readonly proof: Proof }
  | { readonly type: "outcome"; readonly outcome: Outcome };

/** All responses between members of `raft()`. */
export type PeerResponse = { readonly type: "hello"; readonly hello: Hello } | ControllerResponse;

/** Whether a controller refuses a member until it has raised the level. Every cluster of 0.9.0 begins at level 1. */
export function isEarly(response: ControllerResponse | undefined): boolean {
  return response?.type === "refused" && isLevelTooLow(response.detail);
}
