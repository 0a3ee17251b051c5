// @ts-nocheck: test code
import {
  copyFileSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { assert, assertEquals, assertNotEquals, assertRejects, assertThrows } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { certificateFiles, type CertificateFilesOptions } from "./certificate_files.ts";
import { http2, listen, UnreachableError } from "../mod.ts";

const fixture = (name: string) =>
  fileURLToPath(new URL(`../../tests/testdata/tls/${name}`, import.meta.url));

const text = (name: string) => readFileSync(fixture(name), "utf8");

describe("certificateFiles()", needs("read", "write", "env", "net"), () => {
  let folder = "";
  let now = 0;
  let failures: string[] = [];
  const path = (name: string) => join(folder, name);
  const files = (): CertificateFilesOptions => ({
    ca: path("ca.pem"),
    cert: path("cert.pem"),
    key: path("key.pem"),
    now: () => now,
    onFailure: ({ message }) => failures.push(message),
  });

  /** Replaces a file as a renewal does: by renaming. */
  const put = (from: string, to: string) => {
    copyFileSync(fixture(from), path("next"));
    renameSync(path("next"), path(to));
  };

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "certificates-"));
    now = 0;
    failures = [];
    put("ca.pem", "ca.pem");
    put("node-old-cert.pem", "cert.pem");
    put("node-old-key.pem", "key.pem");
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it("returns the same object until a file changes, and respects checkIntervalMs", () => {
    const certificates = certificateFiles(files());
    const first = certificates();
    put("node-new-cert.pem", "cert.pem");
    put("node-new-key.pem", "key.pem");
    now = 999;
    assertEquals(certificates() === first, true);
    now = 1000;
    const second = certificates();
    assertNotEquals(second.cert, first.cert);
    now = 5000;
    assertEquals(certificates() === second, true);
    assertEquals(failures, []);
  });

  /** Saves the files again, as Windows PowerShell does. */
  const mark = (names: readonly string[], encoding = "utf8") => {
    for (const name of names) {
      writeFileSync(path(name), `\ufeff${readFileSync(path(name), "utf8")}`, encoding);
    }
  };

  it("connects with files that have a byte-order mark, also after a renewal", async () => {
    const issue = (age: string) => {
      put(`ca-${age}-cert.pem`, "ca.pem");
      put(`node-${age}-cert.pem`, "cert.pem");
      put(`node-${age}-key.pem`, "key.pem");
      mark(["ca.pem", "cert.pem", "key.pem"]);
      now += 1000;
    };
    issue("old");
    const certificates = certificateFiles(files());
    await using server = http2({ tls: { certificates } });
    server.serve({ packet() {}, connection: (conn) => void conn.close() });
    const tls = { certificates, requestClientCert: true };
    await using listener = await listen({ fetch: server.fetch, tls });
    for (const age of ["old", "new"]) {
      issue(age);
      assertEquals(certificates().ca, text(`ca-${age}-cert.pem`));
      await using client = http2({ tls: { certificates } });
      // Bun renews only for the connection after the next one.
      const dial = () => client.dial(listener.addr);
      (await ("Bun" in globalThis ? dial().catch(dial) : dial())).abort();
    }
    assertEquals(failures, []);
  });

  it("connects with such files when the program has read them itself", async () => {
    const [ca, cert, key] = ["ca-old-cert", "node-old-cert", "node-old-key"]
      .map((name) => `\ufeff${text(`${name}.pem`)}`);
    await using peer = http2({ tls: { ca, cert, key } });
    peer.serve({ packet() {}, connection: (conn) => void conn.close() });
    const tls = { ca, cert, key, requestClientCert: true };
    await using listener = await listen({ fetch: peer.fetch, tls });
    (await peer.dial(listener.addr)).abort();
  });

  it("refuses a file in UTF-16 by its name, at the start and in a renewal", () => {
    const certificates = certificateFiles(files());
    const first = certificates();
    mark(["key.pem"], "utf16le");
    const message = `${path("key.pem")}: the file is not UTF-8`;
    assertThrows(() => certificateFiles(files()), TypeError, message);
    now = 1000;
    assertEquals(certificates() === first, true);
    assertEquals(failures.map((failure) => failure.includes(message)), [true]);
  });

  it("ignores a partial renewal and reports it once", () => {
    const certificates = certificateFiles(files());
    const first = certificates();
    put("node-new-cert.pem", "cert.pem");
    for (now of [1000, 2000, 3000]) assertEquals(certificates() === first, true);
    assertEquals(failures.length, 1);
    assert(failures[0]!.includes(`${path("key.pem")}: it is not the key of the certificate`));
    put("node-new-key.pem", "key.pem");
    now = 4000;
    assertNotEquals(certificates().cert, first.cert);
  });

  it("keeps the previous certificates when onFailure throws", () => {
    const certificates = certificateFiles({
      ...files(),
      onFailure() {
        throw new Error("a bug");
      },
    });
    const first = certificates();
    rmSync(path("ca.pem"));
    now = 1000;
    assert(certificates() === first);
  });

  it("keeps the previous certificates while a file is missing or invalid", () => {
    const certificates = certificateFiles(files());
    const first = certificates();
    rmSync(path("ca.pem"));
    now = 1000;
    assertEquals(certificates() === first, true);
    writeFileSync(path("ca.pem"), "no certificate");
    now = 2000;
    assertEquals(certificates() === first, true);
    put("ca.pem", "ca.pem");
    now = 3000;
    assertEquals(certificates() === first, false);
    assertEquals([certificates(), failures.length], [first, 2]);
  });

  it("retries failed files even if they appear unchanged", () => {
    const certificates = certificateFiles(files());
    const first = certificates();
    put("node-new-cert.pem", "cert.pem");
    const key = text("node-new-key.pem");
    writeFileSync(path("key.pem"), key.replaceAll("A", "B")); // simulates an unreadable file
    utimesSync(path("key.pem"), 1, 1);
    for (now of [1000, 2000, 3000]) assertEquals(certificates() === first, true);
    assertEquals(failures.length, 1);
    writeFileSync(path("key.pem"), key);
    utimesSync(path("key.pem"), 1, 1);
    now = 4000;
    assertEquals(certificates().key, key);
    assertEquals(failures.length, 1);
  });

  it("detects a symlink swap, as in a mounted Kubernetes secret", needs("posix"), () => {
    symlinkSync(path("ca.pem"), path("..data"));
    const certificates = certificateFiles({ ca: path("..data"), now: () => now });
    const first = certificates();
    copyFileSync(fixture("ca-new-cert.pem"), path("other"));
    symlinkSync(path("other"), path("..next"));
    renameSync(path("..next"), path("..data"));
    now = 1000;
    assertNotEquals(certificates().ca, first.ca);
  });

  it("rejects invalid input and names the file or option", () => {
    const { key: _key, ...single } = files();
    assertThrows(
      () => certificateFiles(single),
      TypeError,
      "'cert' and 'key' must be set together",
    );
    assertThrows(() => certificateFiles({ cart: "x" } as never), TypeError, "no option 'cart'");
    assertThrows(() => certificateFiles({ checkIntervalMs: -1 }), RangeError, "value is -1");
    assertThrows(() => certificateFiles({ ca: path("none") }), TypeError, path("none"));
    put("node-new-key.pem", "key.pem");
    assertThrows(() => certificateFiles(files()), TypeError, path("key.pem"));
  });

  it("renews both ends of mutual TLS while they run", async () => {
    put("ca-old-cert.pem", "ca.pem");
    const certificates = certificateFiles({ ...files(), checkIntervalMs: 0 });
    const server = http2();
    const transport = http2({ tls: { certificates } });
    const renewed = http2({
      tls: {
        ca: text("ca-new-cert.pem"),
        cert: text("node-new-cert.pem"),
        key: text("node-new-key.pem"),
      },
    });
    const listener = await listen({
      fetch: server.fetch,
      tls: { certificates, requestClientCert: true },
    });
    try {
      server.serve({ packet: () => {}, connection: (conn) => void conn.close() });
      await (await transport.dial(listener.addr)).close();
      await assertRejects(() => renewed.dial(listener.addr), UnreachableError);
      put("ca-new-cert.pem", "ca.pem");
      put("node-new-cert.pem", "cert.pem");
      put("node-new-key.pem", "key.pem");
      // Bun reloads certificates every second and after a handshake starts, so that handshake still
      // uses the old one.
      if ("Bun" in globalThis) await renewed.dial(listener.addr).catch(() => {});
      await (await renewed.dial(listener.addr)).close();
      await (await transport.dial(listener.addr)).close();
    } finally {
      await Promise.all([transport.close(), renewed.close(), server.close()]);
      await listener.close();
    }
  });
});
