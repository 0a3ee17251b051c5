// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { readFileSync } from "node:fs";
import { it } from "node:test";
import { connect } from "node:tls";
import { HANDSHAKE } from "../../sim/objects/client.ts";
import { needs } from "../../tests/_needs.ts";
import { listen } from "../server/listen.ts";
import { acceptorOf } from "./accept.ts";

const pem = (name: string) =>
  readFileSync(new URL(`../../tests/testdata/tls/${name}.pem`, import.meta.url), "utf8");

it("listen() accepts a WebSocket over TLS", needs("net", "read", "env"), async () => {
  await using server = await listen({
    tls: { cert: pem("node-old-cert"), key: pem("node-old-key") },
    fetch: (request, env) =>
      acceptorOf(request, env)!({
        opened: (client) => client.send("welcome"),
        message() {},
        closed() {},
      }),
  });
  const socket = connect({
    host: "127.0.0.1",
    port: server.port,
    ca: pem("ca-old-cert"),
    ALPNProtocols: ["http/1.1"],
  });
  const lines = Object.entries({ host: server.addr, ...HANDSHAKE }).map((one) =>
    `${one.join(": ")}\r\n`
  );
  socket.write(`GET / HTTP/1.1\r\n${lines.join("")}\r\n`);
  let text = "";
  for await (const chunk of socket) if (/welcome|^HTTP\/1.1 [2-5]/.test(text += chunk)) break;
  assertEquals([text.slice(0, 12), text.slice(-7)], ["HTTP/1.1 101", "welcome"]);
});
