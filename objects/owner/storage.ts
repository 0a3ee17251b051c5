import { ClusterError } from "../../coordination/errors.ts";
import { decodeValue, encodeValue } from "../../store/values.ts";
import { groupOf, type PartitionData } from "../../store/partition_data.ts";
import { MIB } from "../limits.ts";
import type { ObjectStorage } from "../types.ts";
import { assertFits, assertName, sizeOf } from "../values.ts";
import type { Life } from "./activation.ts";

const MOST_VALUE_BYTES = MIB;
const MOST_OBJECT_BYTES = 16 * MIB;
const APPENDED = /^#\d{15}$/;

/** The data of one live object: what is stored, and its own writes on top. */
export class Storage implements ObjectStorage {
  readonly #life: Life;
  readonly #data: PartitionData;
  readonly #group: string;
  readonly #texts = new Map<string, string>();
  #bytes = 0;
  #lastAppended = 0;

  constructor(life: Life, data: PartitionData) {
    this.#life = life;
    this.#data = data;
    this.#group = groupOf("object", life.slot.kind, life.slot.key);
    for (const [name, text] of data.entries(this.#group)) {
      this.#put(name, text, name.length + sizeOf(text));
    }
  }

  get size(): number {
    this.#life.assertLives("read");
    return this.#texts.size;
  }

  get<V>(name: string): V | undefined {
    this.#life.assertLives("read");
    const text = this.#texts.get(name);
    return text === undefined ? undefined : decodeValue(text) as V;
  }

  entries<V>(prefix = ""): IterableIterator<[name: string, value: V]> {
    this.#life.assertLives("read");
    return [...this.#texts].filter(([name]) => name.startsWith(prefix))
      .sort(([a], [b]) => a < b ? -1 : 1).values()
      .map(([name, text]): [string, V] => [name, decodeValue(text) as V]);
  }

  set(name: string, value: unknown): void {
    const action = "store a value";
    this.#life.assertLives(action);
    assertName(action, "name", name);
    const text = encodeValue(value);
    const bytes = sizeOf(text);
    const addedBytes = name.length + bytes - this.#bytesOf(name);
    assertFits(action, "it", bytes, MOST_VALUE_BYTES);
    assertFits(action, "its object", this.#bytes + addedBytes, MOST_OBJECT_BYTES);
    if (addedBytes > 0 && this.#data.isFull) {
      this.#life.slot.reign.owner.counts.refusedWrites++;
      const message =
        `Cannot ${action} as a member that holds it is full: delete data, or add members`;
      throw new ClusterError("full", message);
    }
    this.#put(name, text, addedBytes);
    this.#life.saving.write(this.#group + name, text);
  }

  append(value: unknown): void {
    const name = `#${String(this.#lastAppended + 1).padStart(15, "0")}`;
    if (APPENDED.test(name)) return this.set(name, value);
    throw new RangeError(`Cannot append a value as no name follows #${this.#lastAppended}`);
  }

  delete(name: string): void {
    this.#life.assertLives("delete a value");
    this.#bytes -= this.#bytesOf(name);
    if (this.#texts.delete(name)) this.#life.saving.write(this.#group + name, null);
  }

  clear(): void {
    this.#life.assertLives("delete values");
    for (const name of this.#texts.keys()) this.delete(name);
  }

  #bytesOf(name: string): number {
    const text = this.#texts.get(name);
    return text === undefined ? 0 : name.length + sizeOf(text);
  }

  #put(name: string, text: string, addedBytes: number): void {
    this.#texts.set(name, text);
    this.#bytes += addedBytes;
    if (APPENDED.test(name)) this.#lastAppended = Math.max(this.#lastAppended, +name.slice(1));
  }
}
