// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { X509Certificate } from "node:crypto";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { listen } from "../server/listen.ts";
import { pem, STRANGERS, tlsClient } from "./_harness.ts";
import { isTrusted } from "./resumed_session.ts";

function server(ca) {
  const certificates = () => ({ ca: ca(), cert: pem("node"), key: pem("node-key") });
  return listen({ fetch: () => new Response(), tls: { certificates, requestClientCert: true } });
}

describe("mutual TLS", needs("net", "read"), () => {
  it("refuses strangers, also when they reconnect", async () => {
    await using listener = await server(() => pem("ca"));
    for (const [name, files] of Object.entries(STRANGERS)) {
      const isServed = tlsClient(...files);
      assertEquals([await isServed(listener), await isServed(listener)], [false, false], name);
    }
  });

  it("resumes a session only on a server that trusts its certificate", async () => {
    await using own = await server(() => pem("other-cas"));
    await using other = await server(() => pem("ca"));
    for (const cert of ["chain", "pss"]) {
      const isServed = tlsClient(cert), seen = [];
      for (const listener of [own, own, other]) seen.push(await isServed(listener));
      assertEquals(seen, [true, true, false], cert);
    }
  });

  it("keeps a client when a CA is added, and refuses it when its CA is removed", {
    skip: "Bun" in globalThis && "Bun renews certificates up to a second late",
  }, async () => {
    let cas = ["other-cas"];
    await using listener = await server(() => cas.map(pem).join(""));
    const isServed = tlsClient("chain"), seen = [];
    for (cas of [["other-cas"], ["other-cas", "ca"], ["ca"]]) seen.push(await isServed(listener));
    assertEquals(seen, [true, true, false]);
  });

  it("follows a resumed session's chain only through the signatures of CAs", () => {
    const blocks = (name) => pem(name).split(/(?=-----BEGIN)/);
    const chainOf = ([first, ...rest]) =>
      first && { raw: new X509Certificate(first).raw, issuerCertificate: chainOf(rest) };
    const ca = ["ca", "ca-old-cert", "other-cas"].map(pem).join("");
    const endless = chainOf(blocks("ca-new-cert"));
    endless.issuerCertificate = endless;
    assertEquals(isTrusted(chainOf(blocks("chain")), ca), true);
    assertEquals(isTrusted(chainOf(blocks("chain")), undefined), false);
    for (
      const [name, chain] of Object.entries({
        "named like the CA": chainOf(blocks("self-signed")),
        "signed by a leaf": chainOf(blocks("by-leaf")),
        "another's intermediate": chainOf([pem("self-signed"), blocks("chain")[1]]),
        endless,
      })
    ) assertEquals(isTrusted(chain, ca), false, name);
  });
});
