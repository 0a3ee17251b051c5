/**
 * Opens a directory's log, prints the result and holds the lock until killed. With `parent`, it
 * also spawns a child that runs until stdin closes.
 */
import { spawn } from "node:child_process";
import process from "node:process";
import { FileLogStore } from "../file_log_store.ts";

const store = new FileLogStore({
  directory: process.argv[2]!,
  cluster: "held",
  nodeId: "a",
  segmentBytes: 4096,
  reserveBytes: 0,
});
try {
  await store.open();
  if (process.argv[3] === "parent") spawn("cat", { stdio: ["inherit", "ignore", "ignore"] });
  console.log("open");
  setInterval(() => {}, 60_000);
} catch (error) {
  console.log(String(error));
}
