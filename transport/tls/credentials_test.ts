// @ts-nocheck: test code
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { connect } from "node:tls";
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { type ClientTlsOptions, http2 } from "../http2.ts";
import { ServerCertificates } from "./credentials.ts";
import { listen, type ServerTlsOptions } from "../server/listen.ts";

const pem = (file: string) =>
  readFileSync(new URL(`../../tests/testdata/tls/${file}.pem`, import.meta.url), "utf8");

describe("http2({ tls })", needs("read"), () => {
  it("accepts matching credentials", async () => {
    const [ca, cert, key] = [pem("ca"), pem("node"), pem("node-key")];
    for (
      const tls of [
        {},
        { ca },
        { ca: `${ca}\n${cert}`, cert: cert + ca, key },
        { certificates: () => ({ ca, cert, key }) },
      ]
    ) await http2({ tls }).close();
  });

  const bad: readonly (readonly [string, string, () => ClientTlsOptions])[] = [
    ["an invalid certificate", "'tls.cert'", () => ({
      cert: "garbage",
      key: pem("node-key"),
    })],
    ["a damaged certificate", "'tls.cert'", () => ({
      cert: "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
      key: pem("node-key"),
    })],
    ["an invalid key", "'tls.key'", () => ({ cert: pem("node"), key: "secret" })],
    ["another certificate's key", "'tls.key'", () => ({
      cert: pem("node"),
      key: pem("node-new-key"),
    })],
    ["a certificate without key", "'tls.key'", () => ({ cert: pem("node") })],
    ["a key without certificate", "'tls.cert'", () => ({ key: pem("node-key") })],
    ["an invalid CA certificate", "'tls.ca'", () => ({ ca: "garbage" })],
    ["bad credentials from a callback", "'tls.certificates().ca'", () => ({
      certificates: () => ({ ca: "garbage" }),
    })],
    ["a callback that is not a function", "'tls.certificates'", () => ({
      certificates: {} as () => object,
    })],
  ];
  for (const [what, option, tls] of bad) {
    it(`refuses ${what}`, () => {
      const error = assertThrows(() => http2({ tls: tls() }), TypeError, option);
      assert(!error.message.includes("secret"), "the message must not contain the key");
    });
  }
});

describe("listen({ tls })", needs("read", "net"), () => {
  const bad: readonly (readonly [string, string, () => ServerTlsOptions])[] = [
    ["no certificate", "'tls.cert'", () => ({})],
    ["an invalid certificate", "'tls.cert'", () => ({ cert: "x", key: pem("node-key") })],
    ["another certificate's key", "'tls.key'", () => ({
      cert: pem("node"),
      key: pem("node-new-key"),
    })],
    ["an invalid CA certificate", "'tls.ca'", () => ({
      ca: "x",
      cert: pem("node"),
      key: pem("node-key"),
    })],
  ];
  for (const [what, option, tls] of bad) {
    it(`refuses ${what}`, async () => {
      await assertRejects(
        () => listen({ fetch: () => new Response(), tls: tls() }),
        TypeError,
        option,
      );
    });
  }

  it("keeps the previous certificate when the renewed one is invalid", async () => {
    const good = { cert: pem("node"), key: pem("node-key") };
    const renewals: (() => object)[] = [
      () => ({ cert: "x", key: "y" }),
      () => {
        throw new Error("the vault is closed");
      },
      () => good,
    ];
    const reported: string[] = [];
    let certificates = (): object => good;
    const listener = await listen({
      fetch: () => new Response(),
      tls: {
        certificates: () => certificates(),
        onHandshakeFailed: (error) => void reported.push(error.message),
      },
    });
    try {
      for (const renewal of renewals) {
        certificates = renewal;
        await shakeHands(listener.port);
      }
      const has = (text: string) => reported.some((message) => message.includes(text));
      assert(has("'tls.certificates().cert'"), reported.join("; "));
      assert(has("the vault is closed"), reported.join("; "));
      assertEquals(reported.filter((message) => !message.includes("'tls.certificates")), []);
    } finally {
      await listener.close();
    }
  });
});

describe("ServerCertificates", needs("read"), () => {
  it("keeps the previous certificate when TLS rejects the new one, as for a weak key", () => {
    const reported: string[] = [];
    let given = { cert: pem("node"), key: pem("node-key") };
    const certificates = new ServerCertificates({
      certificates: () => given,
      onHandshakeFailed: ({ message }) => void reported.push(message),
    });
    const first = certificates.current;
    given = { cert: pem("node-new-cert"), key: pem("node-new-key") };
    for (let connection = 0; connection < 3; connection++) {
      certificates.renew(() => {
        throw new Error("ee key too small");
      });
    }
    assertEquals([certificates.current, reported], [first, ["ee key too small"]]);
  });
});

function shakeHands(port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port, ca: pem("ca") }, () => {
      socket.end();
      resolve();
    });
    socket.on("error", reject);
  });
}
