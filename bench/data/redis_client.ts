/** An application beside Redis. The commands of one turn share a pipeline, and writes share one `WAIT 2`. */
import { connect } from "node:net";
import { setImmediate } from "node:timers";
import { Queue } from "../../kit/pure/queue.ts";
import { serveCalls } from "../../tests/support/remote.ts";
import { flatOut, VALUE } from "./load.ts";

interface Batch extends PromiseWithResolvers<string> {
  text: string;
  /** The lines of its responses that are still to come. */
  lines: number;
}

function encode(...words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}

/** Returns a function that adds a command, and resolves to the end of its batch's responses. */
function pipeline(port: number, last?: string): (text: string, lines: number) => Promise<string> {
  const socket = connect(port, "127.0.0.1").setNoDelay(true);
  const sent = new Queue<Batch>();
  let open: Batch | undefined;
  socket.on("data", (chunk) => {
    const text = chunk.toString("latin1");
    for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) {
      if (--sent.at(0)!.lines === 0) sent.shift().resolve(text.slice(Math.max(0, at - 3), at - 1));
    }
  });
  const flush = () => {
    socket.write(open!.text + (last ?? ""));
    sent.push(open!);
    open = undefined;
  };
  return (text, lines) => {
    if (open === undefined) {
      open = { ...Promise.withResolvers<string>(), text: "", lines: last === undefined ? 0 : 1 };
      setImmediate(flush);
    }
    open.text += text;
    open.lines += lines;
    return open.promise;
  };
}

let primary: ReturnType<typeof pipeline>;
const set = (key: string) => primary(encode("SET", key, VALUE), 1);

export const functions = {
  async connect(port: number) {
    primary = pipeline(port, encode("WAIT", "2", "20000"));
    if (await set("first") !== ":2") throw new Error("Redis has fewer than two replicas");
  },
  write: (callers: number, ms: number) => flatOut(callers, ms, set),
};

serveCalls(functions);
