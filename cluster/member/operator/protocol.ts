/**
 * The operator's commands, on a stream that has passed the members' handshake. The client sends one request. The
 * member sends any number of results, and then the outcome.
 *
 * @module
 */
import type { Selection } from "../service.ts";

/** The name of its protocol. */
export const OPERATOR_PROTOCOL = "operator";

/** The member's own commands. Each service declares further ones. */
export type OperatorRequest =
  | { readonly type: "inventory"; readonly prefix: string; readonly limit: number }
  | { readonly type: "get"; readonly store: string; readonly key: string }
  | { readonly type: "keys"; readonly store: string; readonly prefix: string }
  | { readonly type: "clear"; readonly target: string; readonly name: string }
  /** It has a type of its own, since a member of the release before would clear everything. The result is a count. */
  | ({ readonly type: "clearKeys"; readonly target: string; readonly name: string } & Selection)
  /** An operation of the HTTP API. */
  | { readonly type: "admin"; readonly path: string; readonly body: object };

/** The control messages. `result` says that the bytes since the last one are a result, in JSON. */
export type OperatorMessage =
  | OperatorRequest
  | { readonly type: "result" | "end" }
  | { readonly type: "error"; readonly reason: string; readonly message: string };

/** The result of `get` for a key that exists. */
export interface EncodedEntry {
  /** See `cluster/store/values.ts`. */
  readonly text: string;
  readonly expiresAtMs?: number | undefined;
}
