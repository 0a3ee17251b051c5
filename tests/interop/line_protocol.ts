/**
 * The driver's end of a peer: a program that is told what to do on standard input, one JSON object a line, and answers on standard
 * output. `peer.ts` and `go/` are such programs; so is any other that speaks the protocol (`README.md`).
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

/** What a peer is asked. `node` says which one, of a program that runs many. */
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
  /** Tokens a node; `ring` only. */
  readonly tokens?: number;
  /** Owners a key. */
  readonly count: number;
  /** `read` or `readWrite`. */
  readonly op: string;
  /** The keys. */
  readonly keys: readonly string[];
}

/** What is expected of one peer in every peer list. */
export type PeerClaim = Pick<Peer, "name" | "addr" | "state">;

/** A peer's answer; the fields depend on the request. */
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

/** Whether a peer failed as somebody else did not answer in time, in the words of Go or ours. */
export function isTimeout(error: Error): boolean {
  return /timeout|timed out|deadline exceeded|no reply/i.test(error.message);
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
