import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Fleet } from "./fleet.ts";

/** Each member adds 1 to a number in one file a hundred times, under a lock. */
export async function fileLock(runtime: string, size: number): Promise<string> {
  await using fleet = await Fleet.start({ runtime, size, partitions: 16 });
  const file = join(fleet.dir, "sum");
  await writeFile(file, "[0,0]");
  await fleet.all("addInFile", file, 100);
  const [sum] = JSON.parse(await readFile(file, "utf8"));
  if (sum !== 100 * size) throw new Error(`the sum is ${sum}, not ${100 * size}`);
  return `${size} members, the sum is ${sum}, tokens only grew`;
}
