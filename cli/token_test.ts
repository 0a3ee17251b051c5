// @ts-nocheck: test code
import { assertEquals, assertStringIncludes } from "@std/assert";
import { Hono } from "hono";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { served } from "../cluster/http/_harness.ts";
import { Cluster } from "../cluster/mod.ts";
import { needs } from "../tests/_needs.ts";
import { readOnlyToken } from "../transport/secure/keys.ts";
import { listen } from "../transport/server/listen.ts";
import { exits, program, startCommand } from "./_harness.ts";

const secret = "the secret of this cluster";
const place = (CK_SECRET, CLUSTER_URL = "") => ({ cwd: tmpdir(), env: { CK_SECRET, CLUSTER_URL } });
const join = (options) =>
  Cluster.join({ listen: "127.0.0.1:0", partitions: 4, secret, logger: false, ...options });

describe("the command line's credentials", needs("net", "read", "run", "env", "sys"), () => {
  it("prints the token, and reads with it or with the secret", async () => {
    await using cluster = await join();
    const app = new Hono().route("/cluster", cluster.api({ token: true }));
    await using server = await listen({ fetch: app.fetch });
    const token = (await exits(0, ["token"], place(secret))).out.trim();
    assertEquals(token, readOnlyToken(secret));
    await exits(0, ["where", "k"], place(secret, server.addr));
    await exits(0, ["where", "k"], place("", `http://:${token}@${server.addr}/cluster`));
    assertStringIncludes((await exits(6, ["status"], place("", server.addr))).err, "CK_SECRET");
    const { err } = await exits(6, ["status"], place("wrong", server.addr));
    assertStringIncludes(err, "has another secret");
  });

  it("reads a member on loopback without any", async () => {
    await using cluster = await join({ secret: undefined });
    await exits(0, ["where", "k"], place("", cluster.self.addr));
  });

  it(
    "posts the secret to loopback directly, and reads it from a pipe only once",
    needs("linux"),
    async () => {
      await using a = await join({ name: "a" });
      await using _b = await join({ name: "b", seeds: [a.self.addr] });
      const app = new Hono().route("/cluster", a.api({ token: true }));
      await using server = await listen({ fetch: app.fetch });
      const proxied = [];
      await using proxy = await served(({ headers }, response) => {
        proxied.push(headers.authorization);
        response.writeHead(502).end();
      });
      const HTTP_PROXY = `http://${proxy.addr}`;
      const env = {
        HTTP_PROXY,
        http_proxy: HTTP_PROXY,
        NO_PROXY: "",
        no_proxy: "",
        SECRET: secret,
      };
      const piped = ["sh", "-c", 'echo "$SECRET" | "$@"', "sh", ...program()];
      const args = ["drain", "b", "--url", server.addr, "--secret-file", "/dev/stdin"];
      const { code, output } = await startCommand(args, { cwd: tmpdir(), env }, piped).ended;
      assertEquals([code, proxied.filter(Boolean)], [0, []], output);
    },
  );

  // Linux connects 0.0.0.0 to loopback, but the command line takes it for another machine.
  it("drains by the member's own port when the API is remote", needs("linux"), async () => {
    await using a = await join({ name: "a" });
    await using _b = await join({ name: "b", seeds: [a.self.addr] });
    const sent = new Set();
    const app = new Hono().use((c, next) => {
      sent.add(c.req.header("authorization"));
      return next();
    }).route("/cluster", a.api({ token: true }));
    await using server = await listen({ fetch: app.fetch });
    const { out } = await exits(0, ["drain", "b"], place(secret, `0.0.0.0:${server.port}`));
    assertStringIncludes(out, "b holds nothing");
    assertEquals([...sent].filter(Boolean), [`Bearer ${readOnlyToken(secret)}`]);
  });
});
