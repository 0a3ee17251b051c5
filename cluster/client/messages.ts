import type { TopologyMessage } from "../member/routing/topology.ts";
import { UnusableResponseError } from "./topology.ts";

/** More than 1,000 members and 4,096 partitions take, all with the longest names and metadata. */
const MAX_CHARACTERS = 32 * 1024 * 1024;

/**
 * Reads an API response to its end: one message in JSON, or server-sent events with one on each `data` line.
 *
 * @param onData Called for each chunk.
 * @throws {UnusableResponseError} When it is neither.
 */
export async function readMessages(
  { status, headers, body }: Response,
  onData: () => void,
  accept: (message: TopologyMessage) => void,
): Promise<void> {
  const type = headers.get("content-type") ?? "";
  const isStream = type.startsWith("text/event-stream");
  if (status >= 500 || status === 429) throw new Error(`it answers ${status}`);
  if (status === 401 || status === 403) {
    throw new UnusableResponseError(`it answers ${status}: check 'headers'`);
  }
  if (status !== 200 || body === null || !(isStream || type.startsWith("application/json"))) {
    throw new UnusableResponseError(
      `it answers ${status} without a view: is cluster.api() mounted there?`,
    );
  }
  const reader = body.getReader();
  const decoder = new TextDecoder();
  let rest = "";
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    onData();
    const text = decoder.decode(read.value, { stream: true });
    const lines = isStream ? text.split("\n") : [text];
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    for (const line of lines) if (line.startsWith("data:")) accept(parse(line.slice(5)));
    if (rest.length > MAX_CHARACTERS) {
      throw new UnusableResponseError("its answer is longer than 32 MiB");
    }
  }
  if (!isStream) accept(parse(rest));
}

function parse(text: string): TopologyMessage {
  try {
    return JSON.parse(text);
  } catch {
    throw new UnusableResponseError("its answer is no JSON");
  }
}
