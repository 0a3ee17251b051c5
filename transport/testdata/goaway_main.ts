/**
 * Repeatedly opens 20 sessions, each with 30 POSTs and a connection, and sends GOAWAY on all of
 * them. Prints the totals unless GOAWAY crashes the runtime.
 */
import { until } from "../tests/_harness_conformance.ts";
import { rawServer } from "../tests/_harness_frames.ts";
import { TLS_CLIENT } from "../http2/options.ts";
import { http2 } from "../mod.ts";

const SESSIONS = 20;
const POSTS = 30;
const ROUNDS = 3;

// Each session needs a separate transport.
const server = await rawServer((stream) =>
  stream.on("end", () => stream.respond({ ":status": 200 }, { endStream: true }))
);
const transports = Array.from(
  { length: SESSIONS },
  (_, i) => http2({ [TLS_CLIENT]: i % 2 === 0 } as object),
);
let expected = 0;
for (let round = 0; round < ROUNDS; round++) {
  for (let post = 0; post < POSTS; post++) {
    expected++;
    for (const transport of transports) transport.send(server.addr, Uint8Array.of(1, 2, 3));
    await until(() => transports.every(({ stats }) => stats.packetsSent === expected));
  }
  // Like Node and Go, send GOAWAY with the maximum stream id, then with the last one.
  const leaving = server.sessions.filter((session) => !session.destroyed);
  for (const session of leaving) session.goaway(2 ** 31 - 1);
  for (const session of leaving) session.goaway(round === 0 ? 0 : undefined);
  await until(() => leaving.every((session) => session.destroyed));
}
const sent = transports.reduce((sum, { stats }) => sum + stats.packetsSent, 0);
const failed = transports.reduce((sum, { stats }) => sum + stats.packetsFailed, 0);
for (const transport of transports) await transport.close();
server.close();
console.log(`sent ${sent} failed ${failed} sessions ${server.sessions.length}`);
