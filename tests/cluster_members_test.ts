// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { freePorts } from "./_free_ports.ts";
import { MemberProcess } from "./_harness_members.ts";
import { needs } from "./_needs.ts";

const PROCESSES = needs("posix", "net", "run", "read", "write", "env", "sys");

describe("members as processes", PROCESSES, () => {
  it("three found a cluster, one is killed and comes back, one is asked to end", async () => {
    const ports = await freePorts(3);
    const seeds = ports.map((port) => `127.0.0.1:${port}`).join();
    const start = (port: number) => new MemberProcess(port, [seeds]);
    const all = ports.map(start) as [MemberProcess, MemberProcess, MemberProcess];
    try {
      const isWhole = ({ live, led, own }: { live: readonly string[]; led: number; own: number }) =>
        live.length === 3 && led === 16 && own >= 5;
      for (const one of all) await one.until("all three share the partitions", isWhole);

      await all[0].end("SIGKILL");
      const areTwo = ({ live, led }: { live: readonly string[]; led: number }) =>
        live.length === 2 && led === 16;
      for (const one of all.slice(1)) await one.until("the others lead what it led", areTwo);
      all[0] = start(ports[0]!);
      for (const one of all) await one.until("it is back", isWhole);

      await all[1].end("SIGTERM");
      await all[2].until("it has left", ({ members, led }) => members.length === 2 && led === 16);
    } finally {
      for (const one of all) await one.end("SIGKILL");
    }
  });

  it("with directories the cluster survives a stop of all", async () => {
    const ports = await freePorts(3);
    const seeds = ports.map((port) => `127.0.0.1:${port}`).join();
    const directory = await mkdtemp(`${tmpdir()}/cluster-`);
    const start = (port: number) => new MemberProcess(port, [seeds, `${directory}/${port}`]);
    let all = ports.map(start);
    try {
      const isWhole = ({ live, led }: { live: readonly string[]; led: number }) =>
        live.length === 3 && led === 16;
      for (const one of all) await one.until("all three are there", isWhole);
      for (const one of all) await one.end("SIGKILL");
      all = ports.map(start);
      for (const one of all) await one.until("all three are back", isWhole);
      assertEquals(all[0]!.seen!.members.length, 3);
    } finally {
      for (const one of all) await one.end("SIGKILL");
      await rm(directory, { recursive: true });
    }
  });
});
