// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { freePorts } from "../../../tests/_free_ports.ts";
import { needs } from "../../../tests/_needs.ts";
import { Cluster } from "../../mod.ts";
import { listenHost } from "./listen_host.ts";

describe("the host that a member listens on", needs("net", "read", "env", "sys"), () => {
  it("has the family of the address that is given or detected", async () => {
    for (
      const [advertiseAddr, peer, ...hosts] of [
        ["[::1]:1", "127.0.0.1:2", "::", "::1"],
        ["127.0.0.1:1", "[::1]:2", "0.0.0.0", "127.0.0.1"],
        ["localhost:1", "localhost:2", "0.0.0.0", "127.0.0.1"],
        [":1", "[::1]:2", "::", "::1"],
        [":1", "127.0.0.1:2", "0.0.0.0", "127.0.0.1"],
      ] as const
    ) {
      const found = [true, false].map((isOpen) =>
        listenHost({ isOpen, advertiseAddr, peers: [peer] })
      );
      assertEquals(await Promise.all(found), hosts);
    }
  });

  it("lets members with IPv6 addresses meet", { timeout: 60_000 }, async () => {
    const [port] = await freePorts(1);
    const addr = `[::1]:${port}`;
    const options = { partitions: 1, logger: false, signal: AbortSignal.timeout(30_000) } as const;
    await using _a = await Cluster.join({ ...options, listen: `:${port}`, advertiseAddr: addr });
    await using b = await Cluster.join({ ...options, listen: ":0", seeds: [`[${addr}]`] });
    assertEquals(b.members.map(({ addr }) => addr.slice(0, 5)), ["[::1]", "[::1]"]);
  });
});
