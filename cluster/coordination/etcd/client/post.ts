/**
 * One request to etcd's JSON gateway. Uses `node:http`, since `fetch` accepts no certificates and
 * ends an idle watch after five minutes.
 *
 * @module
 */
import { request as plain } from "node:http";
import { request as secure } from "node:https";
import type { ClientTlsOptions } from "../../../../transport/http2.ts";
import { expecting } from "../../../../transport/tls/server_identity.ts";
import { currentCredentials } from "../../../../transport/tls/current_credentials.ts";

/** Options of {@link post}. */
export interface PostOptions {
  readonly body: string;
  /** Empty: none. */
  readonly token: string;
  readonly tls: ClientTlsOptions | undefined;
  /** Inactivity timeout. */
  readonly timeoutMs: number;
  /** Whether the timeout applies only until the response starts. */
  readonly endless: boolean;
  /** Called for each response line. If it throws, the request fails. */
  readonly line: (text: string, status: number) => void;
  readonly signal: AbortSignal;
}

/** Several times what a cluster can have in etcd. */
const MAX_LINE_LENGTH = 64 * 1024 * 1024;

/** Resolves with the status when the response ends. */
export function post(url: string, options: PostOptions): Promise<number> {
  const { body, token, tls, timeoutMs, endless, line, signal } = options;
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const { ca, cert, key } = currentCredentials(tls) ?? {};
    const request = (url.startsWith("https:") ? secure : plain)(url, {
      method: "POST",
      agent: false, // Deno cannot give up a request on a connection that was used before
      headers: {
        "content-type": "application/json",
        "grpc-metadata-hasleader": "true", // fail at once without a majority
        ...(token !== "" && { authorization: token }),
      },
      ...(ca !== undefined && { ca }),
      ...(cert !== undefined && { cert, key }),
      ...(tls?.serverName !== undefined && expecting(tls.serverName)),
      ...(tls?.rejectUnauthorized === false && { rejectUnauthorized: false }),
    });
    let isOver = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const end = (settle: () => void) => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      signal.removeEventListener("abort", abort);
      settle();
      request.destroy();
    };
    const fail = (error: unknown) => end(() => reject(error));
    const abort = () => fail(signal.reason);
    const wait = () => {
      timer = setTimeout(() => fail(new Error(`silent for ${timeoutMs} ms`)), timeoutMs);
    };
    signal.addEventListener("abort", abort, { once: true });
    request.on("error", fail).on("response", (response) => {
      const status = response.statusCode!;
      let rest = "";
      const take = (chunk: string) => {
        if (isOver) return;
        clearTimeout(timer);
        if (!endless) wait();
        const lines = chunk.split("\n");
        lines[0] = rest + lines[0];
        rest = lines.pop()!;
        try {
          if (rest.length > MAX_LINE_LENGTH) throw new Error("the answer is too long");
          for (const text of lines) if (text !== "" && !isOver) line(text, status);
        } catch (error) {
          fail(error);
        }
      };
      response.setEncoding("utf8").on("data", take).on("error", fail).on("end", () => {
        if (!response.complete) return fail(new Error("the answer was cut off"));
        take("\n");
        end(() => resolve(status));
      });
    });
    wait();
    request.end(body);
  });
}
