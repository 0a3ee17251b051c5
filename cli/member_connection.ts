/**
 * Streams to a member. They prove the secret by the members' handshake, and never send it.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { OPERATOR_PROTOCOL, type OperatorMessage } from "../cluster/member/operator/protocol.ts";
import type { CommandRequest } from "./requests.ts";
import { shown, wordOf } from "../kit/pure/words.ts";
import { timeout } from "../kit/scheduling/system_timeouts.ts";
import { dialWithin } from "../transport/conn/dial_within.ts";
import { http2 } from "../transport/http2.ts";
import { NotServedError } from "../transport/protocols/negotiation.ts";
import { Protocols } from "../transport/protocols/protocols.ts";
import { MessageStream } from "../transport/rpc/message_stream.ts";
import { SecretError, secured } from "../transport/rpc/secret.ts";
import { Failure } from "./failure.ts";
import type { Invocation } from "./invocation.ts";
import { type ExecuteOptions, Remote } from "./remote.ts";
import { secretOf } from "./state_dir.ts";
import { note, printable } from "./terminal.ts";

const DIAL_TIMEOUT_MS = 10_000;
/** The requests that a member may carry out after their stream is lost. */
const CHANGES: readonly CommandRequest["type"][] = [
  "admin",
  "clear",
  "clearKeys",
  "runJob",
  "retryTask",
  "removeTask",
  "retryFailed",
];

/** The address serves no such protocol, or no handshake at all. Nothing was sent. */
export class NoHandshake extends Failure {}

/** An authenticated stream. */
export interface MemberConnection<M> {
  readonly stream: MessageStream<M>;
  /** @throws {Failure} When the member is lost, or the time is over. */
  receive(): Promise<M | Uint8Array>;
  abort(): void;
  close(): Promise<void>;
}

/** Connects to the member that responded last. @throws {Failure} */
export async function connect<M extends object>(
  remote: Remote,
  protocol: string,
  { secret, timeoutMs }: ExecuteOptions,
): Promise<MemberConnection<M>> {
  const { addr, tls } = remote.endpoint;
  const protocols = new Protocols(
    secured(http2(tls && { tls }), {
      secret,
      encryption: remote.encryption,
      isClient: true,
      refused() {},
    }),
  );
  const conn = await dialWithin(protocols.transport(protocol), addr, DIAL_TIMEOUT_MS)
    .catch(async (error) => {
      await protocols.close();
      if (error instanceof SecretError) throw new Failure("denied", error.message);
      throw error instanceof NotServedError
        ? new NoHandshake(
          "failed",
          `${addr} does not serve this command: upgrade @ck/cluster on it`,
        )
        : new NoHandshake("unreachable", `${wordOf(error)}. Give a member's own port with --url`);
    });
  const stream = new MessageStream<M>(conn);
  let failure: string | undefined;
  const timer = timeout(timeoutMs, () => {
    failure = "it did not finish within --timeout";
    conn.abort();
  });
  return {
    stream,
    receive: () =>
      stream.receive().catch((error) => {
        throw new Failure("failed", failure ?? `the member at ${addr} was lost: ${wordOf(error)}`);
      }),
    abort: () => conn.abort(),
    async close() {
      clearTimeout(timer);
      conn.abort();
      await protocols.close();
    },
  };
}

/** A member has responded with an error. */
export class Refusal extends Failure {
  /** As in `ClusterError`. */
  readonly reason: string;

  constructor({ reason, message }: { readonly reason: string; readonly message: string }) {
    super("failed", message);
    this.reason = reason;
  }
}

/** Sends commands to a member. */
export class Operator {
  /** Names the cluster for a prompt. */
  subject: string = "the cluster";
  readonly #remote: Remote;
  readonly #options: ExecuteOptions;

  constructor(remote: Remote, options: ExecuteOptions) {
    this.#remote = remote;
    this.#options = options;
  }

  /** Of the first member that responds. @throws {Failure} Also when there is no secret. */
  static async of(invocation: Invocation, timeoutSeconds = 60): Promise<Operator> {
    const options = {
      secret: secretOf(invocation),
      timeoutMs: invocation.timeoutMs(timeoutSeconds),
    };
    const remote = new Remote(invocation);
    const { self, members, clusterName } = await remote.clusterStatus();
    if (members.find(({ name }) => name === self)?.says?.hearsMajority === false) {
      note([printable(`${self} reaches no majority, so its answer may be incomplete: see status`)]);
    }
    const operator = new Operator(remote, options);
    const name = clusterName === "" ? "" : ` ${shown(clusterName)}`;
    operator.subject = `the cluster${name} at ${remote.endpoint.addr}`;
    return operator;
  }

  /** Yields the results of a request. @throws {Failure} */
  async *results<T>(request: CommandRequest): AsyncGenerator<T> {
    const connection = await connect<OperatorMessage | CommandRequest>(
      this.#remote,
      OPERATOR_PROTOCOL,
      this.#options,
    );
    connection.stream.send(request).catch(() => {}); // receiving fails too
    const chunks: Uint8Array[] = [];
    try {
      while (true) {
        const message = await connection.receive().catch((error) => {
          if (!CHANGES.includes(request.type)) throw error;
          throw new Failure("failed", `${error.message}. It may still be carried out`);
        });
        if (ArrayBuffer.isView(message)) chunks.push(message);
        else if (message.type === "error") throw new Refusal(message);
        else if (message.type !== "result") return;
        else yield JSON.parse(Buffer.concat(chunks.splice(0)).toString());
      }
    } finally {
      await connection.close();
    }
  }

  /** The only result of a request; `undefined` if it has none. */
  async result<T>(request: CommandRequest): Promise<T> {
    return (await Array.fromAsync(this.results<T>(request)))[0]!;
  }

  /**
   * Executes an admin operation. Where there is no handshake, as at an `api()` without `routes()`, it posts the secret to
   * loopback or over TLS, and otherwise connects to that member's own port.
   */
  async executeOrPost(path: string, body: object): Promise<void> {
    const request = { type: "admin", path, body } as const;
    try {
      await this.result(request);
    } catch (error) {
      if (!(error instanceof NoHandshake)) throw error;
      const remote = this.#remote;
      const { addr } = remote.endpoint;
      const { members, self } = await remote.status();
      // A member's own port has a handshake, unless it says otherwise: this failure was the network's.
      if (error.outcome === "unreachable" && remote.hasDefaultPath) {
        if (members.some((member) => member.addr === addr)) throw error;
      }
      if (remote.isPrivate) return await remote.execute(path, body, this.#options);
      const own = members.find(({ name }) => name === self)?.addr ?? addr;
      await new Operator(remote.at(own), this.#options).result(request).catch((error) => {
        if (!(error instanceof NoHandshake)) throw error;
        const why = `the secret is not sent to ${addr} over plain HTTP, and ${error.message}`;
        throw new Failure("denied", why);
      });
    }
  }
}
