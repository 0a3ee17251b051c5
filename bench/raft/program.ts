/** The driver's end of one node. See `line_protocol.ts`. */
import type { NodeFlags, NodeRequest, ReplyTo } from "./line_protocol.ts";
import { Program, ProgramError } from "../../tests/support/program.ts";

/** Whether a node responded that it does not implement a request. */
export function isUnsupported(error: ProgramError): boolean {
  return error.message.startsWith("unsupported");
}

/** The process of one node. */
export class NodeProgram extends Program {
  readonly name: string;

  constructor(command: readonly string[], flags: NodeFlags) {
    super([
      ...command,
      ...Object.entries(flags).flatMap(([name, value]) => [`--${name}`, `${value}`]),
    ]);
    this.name = flags.name;
  }

  /** @throws {ProgramError} When the node responds with an error, or exits. */
  async ask<R extends NodeRequest>(request: R): Promise<ReplyTo<R>> {
    const response = await this.exchange<Record<string, unknown>>(request);
    if (response.ok !== true) throw new ProgramError(String(response.error));
    return response as ReplyTo<R>;
  }

  /** Asks the node to stop, and kills it after 5 s. */
  async stop(): Promise<void> {
    this.ask({ do: "stop" }).catch(() => {});
    await this.endWithin(5_000);
  }
}
