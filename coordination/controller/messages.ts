/**
 * What members ask each other, and what they answer.
 *
 * @module
 */
import type { Command, Outcome } from "../core/commands.ts";
import type { Hello } from "../core/bootstrap/hello.ts";
import type { Verdict } from "../core/controller_term.ts";
import type { MemberId, Profile } from "../core/state.ts";

/** Who begins to be a member, or begins another life. */
export interface JoinQuestion {
  readonly type: "join";
  readonly member: MemberId;
  readonly profile: Profile;
  /** What it was started with, if it was: this must be what the cluster has. */
  readonly partitions?: number;
  readonly hash?: string;
}

/** A member says that it lives, and opens a session where it has none. */
export interface RenewQuestion extends Pick<JoinQuestion, "partitions" | "hash"> {
  readonly type: "renew";
  readonly cluster: string;
  readonly member: MemberId;
  readonly start: string;
  /** The renewal before was not answered: this one must not wait for others. */
  readonly urgent?: true;
  readonly profile: Profile;
}

/** A member wants something to be committed. */
export interface CommandQuestion {
  readonly type: "command";
  readonly cluster: string;
  readonly command: Command;
}

/** A member has handed on what it had, and ends. */
export interface ByeQuestion {
  readonly type: "bye";
  readonly cluster: string;
  readonly member: MemberId;
  readonly session: number;
  /** Whether it keeps its place. */
  readonly returns: boolean;
}

/** Questions for the controller. */
export type ControllerQuestion = JoinQuestion | RenewQuestion | CommandQuestion | ByeQuestion;

/** All questions. */
export type Question =
  | { readonly type: "hello"; readonly hello: Hello }
  /** Answered with the name of the process. */
  | { readonly type: "who" }
  /** For what stands on the strategy. */
  | { readonly type: "member"; readonly question: unknown }
  | ControllerQuestion;

/** Answers of the controller. */
export type ControllerAnswer =
  /** Somebody else is it, perhaps at this address. */
  | { readonly type: "notController"; readonly addr?: string | undefined }
  | {
    readonly type: "joined";
    readonly cluster: string;
    readonly partitions: number;
    readonly hash: string;
  }
  | Verdict
  | { readonly type: "outcome"; readonly outcome: Outcome };

/** All answers. */
export type Answer = { readonly type: "hello"; readonly hello: Hello } | ControllerAnswer;
