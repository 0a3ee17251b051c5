// @ts-nocheck: test code
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { until } from "../tests/_harness.ts";
import { http2 } from "../http2.ts";
import { listen } from "../server/listen.ts";
import { UnreachableError } from "../transport.ts";

const needed = needs("net", "read");
const pem = (name: string) =>
  needed.skip === false
    ? readFileSync(new URL(`../../tests/testdata/tls/${name}.pem`, import.meta.url), "utf8")
    : "";
const trusted = { cert: pem("node"), key: pem("node-key") };

describe("certificate diagnostics", needed, () => {
  const faults = {
    "faulty-expired": "'CN=expired'|expired on 2021-01-01",
    "faulty-early": "'CN=early'|is not valid before 2110-01-01",
    "faulty-server-only": "'CN=server-only'|is not valid for clients",
  };
  for (const [file, expected] of Object.entries(faults)) {
    it(`name an invalid client certificate and the reason at both ends: ${file}`, async () => {
      const refusals: Error[] = [];
      const server = http2();
      const listener = await listen({
        fetch: server.fetch,
        tls: {
          ...trusted,
          ca: pem("faulty-ca"),
          requestClientCert: true,
          onHandshakeFailed: (error) => refusals.push(error),
        },
      });
      const own = { cert: pem(file), key: pem("faulty-key") };
      const client = http2({ tls: { ca: pem("ca"), ...own } });
      const { message } = await assertRejects(() => client.dial(listener.addr), UnreachableError);
      await until(() => refusals.length > 0);
      for (const part of expected.split("|")) {
        assertStringIncludes(message, part);
        assertStringIncludes(refusals[0]!.message, part);
      }
      await client.close();
      await server.close();
      await listener.close();
    });
  }

  it("name an invalid server certificate in the handshake error", async () => {
    const failures: Error[] = [];
    const listener = await listen({
      fetch: () => new Response(),
      tls: {
        cert: pem("faulty-expired"),
        key: pem("faulty-key"),
        onHandshakeFailed: (error) => failures.push(error),
      },
    });
    const client = http2({ tls: { ca: pem("faulty-ca") } });
    const { message } = await assertRejects(() => client.dial(listener.addr), UnreachableError);
    assertStringIncludes(message, "expired");
    await until(() => failures.length > 0);
    assertStringIncludes(
      failures[0]!.message,
      "the local certificate 'CN=expired' expired on 2021",
    );
    await client.close();
    await listener.close();
  });

  it("report a client without a certificate", async () => {
    const refusals: Error[] = [];
    let calls = 0;
    const listener = await listen({
      fetch: () => {
        calls++;
        return new Response();
      },
      tls: {
        ...trusted,
        ca: pem("ca"),
        requestClientCert: true,
        onHandshakeFailed: (error) => refusals.push(error),
      },
    });
    const client = http2({ tls: { ca: pem("ca") } });
    const { message } = await assertRejects(() => client.dial(listener.addr), UnreachableError);
    assertStringIncludes(
      message,
      "that requires a client certificate, which is missing from 'tls'",
    );
    await until(() => refusals.length > 0);
    assertStringIncludes(refusals[0]!.message, "as it presented no certificate");
    assertEquals(calls, 0);
    await client.close();
    await listener.close();
  });
});
