// @ts-nocheck: test code
import { transportConformance } from "./_conformance.ts";
import { http2Fixture, isDeno, listenOnNode } from "./_harness.ts";
import { TLS_CLIENT } from "../http2/options.ts";
import { listen } from "../server/listen.ts";

transportConformance("http2 on the runtime's server", {
  create: () => http2Fixture(listen),
  permissions: ["net"],
});
transportConformance("http2 with the client for TLS", {
  create: () => http2Fixture(listen, undefined, { [TLS_CLIENT]: true }),
  permissions: ["net"],
});
// Its node:http2 crashes when a client sends GOAWAY.
if (!isDeno) {
  transportConformance("http2 on node:http2", { create: () => http2Fixture(listenOnNode) });
}
