import { CLIENT_PROTOCOL } from "../../member/relay/protocol.ts";
import { dialWithin } from "../../../transport/conn/dial_within.ts";
import { DirectStreams } from "../../../transport/direct/direct_streams.ts";
import { http2 } from "../../../transport/http2.ts";
import { Protocols } from "../../../transport/protocols/protocols.ts";
import { secured } from "../../../transport/rpc/secret.ts";
import type { Conn, Transport } from "../../../transport/transport.ts";
import type { Settings } from "../options.ts";

/** An HTTP proxy may leave the preface of a direct stream unanswered. */
const DIRECT_DIAL_TIMEOUT_MS = 500;

/** Opens an authenticated stream to a member. The caller aborts `released` to free its sockets, also after a failure. */
export type Dialer = (addr: string, released: AbortSignal) => Promise<Conn>;

/**
 * Each stream has a transport of its own. A pooled socket would lead to the same member behind a
 * load balancer, and may have died while the process was frozen.
 */
export function dialerOf(settings: Settings): Dialer {
  const { secret, encryption, tls, connectTimeoutMs } = settings;
  return (addr, released) => {
    const over = (base: Transport, timeoutMs: number) => {
      released.throwIfAborted();
      const protocols = new Protocols(
        secured(base, { secret, encryption, isClient: true, refused() {} }),
      );
      released.addEventListener("abort", () => void protocols.close());
      return dialWithin(protocols.transport(CLIENT_PROTOCOL), addr, timeoutMs);
    };
    const overHttp = () => over(http2(tls && { tls }), connectTimeoutMs);
    if (tls) return overHttp();
    return over(new DirectStreams(tls).over(http2(), () => true), DIRECT_DIAL_TIMEOUT_MS).catch(
      overHttp,
    );
  };
}
