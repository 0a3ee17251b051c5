// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { type AddressInfo, createServer } from "node:net";
import { needs } from "../../tests/_needs.ts";
import { http2 } from "../http2.ts";
import { UnreachableError } from "../transport.ts";
import { connectFailure } from "./connect_failure.ts";

const error = (code: string) => Object.assign(new Error(`connect ${code}`), { code });

describe("connectFailure()", needs("net"), () => {
  it("reports a host name as refused only if all its addresses refuse", async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
    const { port } = server.address() as AddressInfo;
    const addresses: string[] = [];
    const refused = async (...found: string[]) => {
      const lookup = (hostname: string) => {
        addresses.push(hostname);
        return Promise.resolve(found.map((address) => ({ address })));
      };
      return (await connectFailure(`peers:${port}`, error("ECONNREFUSED"), lookup)).refused;
    };
    assertEquals(await refused("::1"), true); // the address already tried
    assertEquals(await refused("::1", "127.0.0.1"), false); // one address has a listener
    const abandoned = Object.assign(error("ETIMEDOUT"), { address: "127.0.0.1" });
    const refusedAfter = async (...errors) =>
      (await connectFailure(`peers:${port}`, new AggregateError(errors))).refused;
    assertEquals(await refusedAfter(abandoned, error("ECONNREFUSED")), false);
    await new Promise<void>((resolve) => server.close(() => resolve()));
    assertEquals(await refusedAfter(abandoned, error("ECONNREFUSED")), true);
    assertEquals(await refusedAfter(abandoned), false);
    assertEquals(await refused("::1", "127.0.0.1"), true);
    assertEquals(addresses, ["peers", "peers", "peers"]);
  });

  it("does not report a timeout as refused", async () => {
    const all = async (...codes: string[]) => {
      const cause = new AggregateError(codes.map(error));
      return (await connectFailure("peers:1", cause)).refused;
    };
    assertEquals(await all("ECONNREFUSED", "ECONNREFUSED"), true);
    assertEquals(await all("ECONNREFUSED", "ETIMEDOUT"), false);
    assertEquals((await connectFailure("127.0.0.1:1", error("EHOSTUNREACH"))).refused, false);
  });
});

describe("dialling", needs("net"), () => {
  it("reports a closed port as refused when TLS uses serverName", async () => {
    await using transport = http2({ tls: { serverName: "node" } });
    const error = await assertRejects(() => transport.dial("127.0.0.1:1"), UnreachableError);
    assert(error.refused);
  });

  it("does not report an unresponsive peer as refused", async () => {
    await using transport = http2({
      settingsTimeoutMs: 300,
      connectTimeoutMs: 200,
      packetTimeoutMs: 100,
    });
    const server = createServer(() => {});
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const error = await assertRejects(() => transport.dial(address), UnreachableError);
    assertEquals(error.message, `${address} did not respond within 300 ms`);
    assertEquals(error.refused, false);
    server.close();
  });
});
