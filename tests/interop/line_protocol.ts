/**
 * The driver's side of the line protocol (`README.md`). A peer, such as `peer.ts` or `go/`, reads
 * requests from standard input, one JSON object per line, and responds on standard output.
 *
 * @module
 */
import type { Peer } from "../../shard/peer.ts";
import { Program, ProgramError } from "../support/program.ts";

/** Certificates for TLS between peers: paths of PEM files. */
export interface TlsFiles {
  /** The node's certificate. */
  readonly cert: string;
  /** Its private key. */
  readonly key: string;
  /** The authority that signed the certificates of the others. */
  readonly ca: string;
}

/** A request to a peer. `node` selects one node of a multi-node process. */
export type PeerRequest =
  | { readonly do: "start"; readonly node?: string; readonly peers: readonly string[] }
  | { readonly do: "state"; readonly node?: string; readonly state: string }
  | { readonly do: "peers"; readonly node?: string }
  | ({ readonly do: "owners" } & OwnersQuery)
  | { readonly do: "agree"; readonly peers: readonly PeerClaim[]; readonly ms: number }
  | { readonly do: "stop" };

/** A lookup of many keys. */
export interface OwnersQuery {
  /** `ring`, `rendezvous` or `multiprobe`. */
  readonly algorithm: string;
  /** Tokens per node; `ring` only. */
  readonly tokens?: number;
  /** Owners per key. */
  readonly count: number;
  /** `read` or `readWrite`. */
  readonly op: string;
  /** The keys. */
  readonly keys: readonly string[];
}

/** A peer's expected entry in every peer list. */
export type PeerClaim = Pick<Peer, "name" | "addr" | "state">;

/** A peer's response. The fields depend on the request. */
export interface PeerReply {
  readonly id: number;
  readonly ok?: boolean;
  readonly error?: string;
  readonly peers?: readonly Peer[];
  readonly owners?: readonly (readonly string[] | null)[];
}

/** A peer list and when it was reported, in wall milliseconds of the peer. */
export interface PeerView {
  readonly at: number;
  readonly peers: readonly Peer[];
}

/** Whether a Go peer's or our peer's error is a timeout. */
export function isTimeout(error: Error): boolean {
  return /timeout|timed out|deadline exceeded|no reply|did not (respond|finish) within/i
    .test(error.message);
}

/** Whether our peer's error says that the other node dropped the exchange before its reply. */
export function isReset(error: Error): boolean {
  return /ConnResetError|reset the connection|closed the (connection|stream)|stream ended before/
    .test(error.message);
}

/** Options of {@link PeerProgram}. */
export interface SpawnOptions {
  /** Program and fixed arguments. */
  readonly command: readonly string[];
  /** Further arguments. */
  readonly args: readonly string[];
  /** Runs the program in this network namespace. */
  readonly netns?: string;
}

/** A process that speaks the line protocol. It exits when its standard input closes. */
export class PeerProgram extends Program {
  /** The latest peer list that it reported. */
  view: PeerView = { at: 0, peers: [] };

  constructor({ command, args, netns }: SpawnOptions) {
    super([...netns === undefined ? [] : ["ip", "netns", "exec", netns], ...command, ...args], {
      env: { NO_COLOR: "1" },
      onLine: (line) => {
        try {
          const { event, at, peers } = JSON.parse(line || "{}");
          if (event === "peers") this.view = { at: at ?? 0, peers: peers ?? [] };
        } catch {
          this.err += `[on standard output, not JSON] ${line.slice(0, 200)}\n`;
        }
      },
    });
  }

  /** @throws {ProgramError} When the peer responds with an error, or exits. */
  async request(request: PeerRequest): Promise<PeerReply> {
    const reply = await this.exchange<PeerReply>(request);
    if (reply.error !== undefined) throw new ProgramError(reply.error);
    return reply;
  }

  /** Waits for a matching peer list. @throws {ProgramError} When the process has exited. */
  until(accepts: (view: PeerView) => boolean, signal: AbortSignal): Promise<PeerView> {
    const read = () => this.running && accepts(this.view) && this.view;
    return this.waitFor("its peer list matches", read, signal);
  }
}
