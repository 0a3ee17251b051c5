/**
 * Starts the Go client and the member that it talks to.
 *
 * @module
 */
import { commandOf, packages, rootFolder, run, type RuntimeName } from "../../../tasks/runtimes.ts";
import { freePorts } from "../../_free_ports.ts";
import { MemberProcess } from "../../_harness_members.ts";
import { goTool } from "../kinds.ts";
import type { MemberOptions } from "./member.ts";

/** The Go client's output. */
export interface Moved {
  readonly count: number;
  readonly checksum: number;
  readonly breaks: number;
  readonly status: string;
  readonly message: string;
}

/** Runs the Go client once. */
export type GoClient = (
  verb: "push" | "pull",
  addr: string,
  options?: {
    readonly entries?: number;
    readonly bytes?: number;
    readonly partition?: number;
    readonly secret?: string;
  },
) => Promise<Moved>;

/** Builds the Go client. */
export async function goClient(): Promise<GoClient> {
  const binary = `${rootFolder}.runtimes/grpc-client`;
  await run(
    await goTool(),
    ["build", "-buildvcs=false", "-o", binary, "."],
    `${rootFolder}tests/interop/grpc`,
  );
  return async (verb, addr, { secret = "wonder", ...flags } = {}) => {
    const args = [...Object.entries(flags).map(([name, value]) => `-${name}=${value}`), verb, addr];
    const { stdout } = await new Deno.Command(binary, {
      args,
      env: { CLUSTER_SECRET: secret },
      stderr: "inherit",
    }).output();
    return JSON.parse(new TextDecoder().decode(stdout));
  };
}

/** A running member and its addresses. */
export interface Running extends AsyncDisposable {
  readonly process: MemberProcess;
  readonly addr: string;
  readonly grpc: string;
  readonly http: string;
}

/** Starts a member. */
export async function startMember(
  name: RuntimeName,
  options: MemberOptions = {},
): Promise<Running> {
  await packages();
  const [port, grpc, http] = await freePorts(3);
  const args = [`${grpc}`, `${http}`, JSON.stringify(options)];
  const process = new MemberProcess(
    port!,
    args,
    await commandOf(name),
    new URL("./member.ts", import.meta.url),
  );
  const end = () => process.end("SIGKILL");
  await process.until("it serves", () => true).catch(async (error) => {
    await end();
    throw error;
  });
  return {
    process,
    addr: `127.0.0.1:${port}`,
    grpc: `127.0.0.1:${options.onePort ? port : grpc}`,
    http: `127.0.0.1:${http}`,
    [Symbol.asyncDispose]: end,
  };
}
