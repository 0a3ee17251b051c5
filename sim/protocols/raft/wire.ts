import type { Prng } from "../../../kit/pure/prng.ts";
import type { Message } from "../../../raft/core/message.ts";
import { decodeMessage, encodeMessage, FrameAssembler } from "../../../raft/wire/mod.ts";
import { DecodeError } from "../../../raft/wire/mod.ts";
import { between } from "../../draw.ts";
import { ViolationError } from "../../violation.ts";

/** Round-trips a message through the production codec. */
export function overTheWire(message: Message): Message {
  const arrived = decoded(bytesOf(message), message);
  if (arrived !== undefined) return arrived;
  throw new ViolationError("wire-carries", `an encoded ${message.type} could not be decoded`);
}

/** Flips bits in an encoded message or truncates it, and checks that it no longer decodes. */
export function corrupted(message: Message, random: Prng): void {
  let bytes = bytesOf(message);
  if (random() < 0.5) {
    for (let count = between(random, 1, 3); count > 0; count--) {
      // Use a different bit each time, so that flips cannot cancel out.
      const at = between(random, 0, bytes.length - 1);
      bytes[at] = bytes[at]! ^ (1 << count);
    }
  } else bytes = bytes.slice(0, between(random, 0, bytes.length - 1));
  if (decoded(bytes, message) !== undefined) {
    throw new ViolationError("wire-refuses", `a corrupted ${message.type} was accepted`);
  }
}

function bytesOf(message: Message): Uint8Array {
  const { head, body } = encodeMessage(message);
  const bytes = new Uint8Array(head.length + body.bytes.length);
  bytes.set(head);
  bytes.set(body.bytes, head.length);
  return bytes;
}

function decoded(bytes: Uint8Array, { from, to }: Message): Message | undefined {
  try {
    const assembler = new FrameAssembler();
    const [frame] = assembler.push(bytes);
    // A truncated frame never completes, because its stream has closed.
    return frame === undefined ? undefined : decodeMessage(frame, { from, to });
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}
