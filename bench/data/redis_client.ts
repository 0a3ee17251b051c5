/** An application beside Redis. */
import { connect } from "node:net";
import { serveCalls } from "../../store/processes/_harness_remote.ts";
import { flatOut, VALUE } from "./load.ts";

/** Sends commands, and resolves once so many replies came. */
function client(port: number): (commands: readonly (readonly string[])[]) => Promise<string> {
  const socket = connect(port, "127.0.0.1").setNoDelay(true);
  let wake = () => {};
  let text = "";
  socket.on("data", (chunk) => {
    text += chunk.toString("latin1");
    wake();
  });
  return async (commands) => {
    text = "";
    socket.write(
      commands.map((words) =>
        `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`
      ).join(""),
    );
    while (replies(text) < commands.length) await new Promise<void>((resolve) => wake = resolve);
    if (text.startsWith("-")) throw new Error(text);
    return text;
  };
}

/** Counts replies: a text has a second line. */
function replies(text: string): number {
  return text.split("\r\n").slice(0, -1).filter((line) => /^[+\-:$]/.test(line)).length -
    (text.startsWith("$") && !text.startsWith("$-1") && text.split("\r\n").length < 3 ? 1 : 0);
}

let writers: ReturnType<typeof client>[];
let readers: ReturnType<typeof client>[];
let gathered: { readonly keys: string[]; readonly written: Promise<void> } | undefined;
let before: Promise<void> = Promise.resolve();

async function write(connection: number, keys: readonly string[]): Promise<void> {
  const sets = keys.map((key) => ["SET", key, VALUE]);
  const answer = await writers[connection]!([...sets, ["WAIT", "2", "20000"]]);
  if (!answer.endsWith(":2\r\n")) throw new Error(`Not both replicas have it: ${answer}`);
}

/** All callers share one connection, and those who came during one `WAIT` share the next. */
function writeTogether(key: string): Promise<void> {
  if (gathered === undefined) {
    const keys: string[] = [];
    const written = before = before.then(() => {
      gathered = undefined;
      return write(0, keys);
    });
    gathered = { keys, written };
  }
  gathered.keys.push(key);
  return gathered.written;
}

export const functions = {
  /** One connection a caller, as `WAIT` blocks its connection. */
  async connect(port: number, replica: number, callers: number) {
    writers = Array.from({ length: callers }, () => client(port));
    readers = Array.from({ length: callers }, () => client(replica));
    await write(0, ["first"]);
  },
  write: (callers: number, ms: number) =>
    flatOut(callers, ms, (key, caller) => write(caller, [key])),
  writeTogether: (callers: number, ms: number) => flatOut(callers, ms, writeTogether),
  read: (callers: number, ms: number) =>
    flatOut(callers, ms, (key, caller) => readers[caller]!([["GET", key]])),
};

serveCalls(functions);
