import { ClusterError } from "../../coordination/errors.ts";
import { decodeValue, encodeValue } from "../../store/values.ts";
import { groupOf } from "../../store/partition_data.ts";
import { MIB } from "../limits.ts";
import type { ObjectStorage } from "../types.ts";
import { assertFits, assertName, sizeOf } from "../values.ts";
import type { ActiveObject } from "./event.ts";
import type { ObjectScope } from "./scope.ts";
import type { OwnerServices } from "./services.ts";
import type { WriteBarrier } from "./write_barrier.ts";
import type { OwnedData } from "./owned_data.ts";

const MAX_VALUE_BYTES = MIB;
const MAX_OBJECT_BYTES = 16 * MIB;
const APPENDED = /^#\d{15}$/;

/** What storage needs of its activation. */
export interface StorageHost extends Pick<ActiveObject, "assertActive"> {
  readonly barrier: Pick<WriteBarrier, "write">;
}

/** The data of one activation: the stored entries, overlaid with its own writes. */
export class ActivationStorage implements ObjectStorage {
  readonly #activation: StorageHost;
  readonly #services: OwnerServices;
  readonly #data: OwnedData;
  readonly #group: string;
  readonly #encoded = new Map<string, string>();
  #bytes = 0;
  #lastAppended = 0;

  constructor(slot: ObjectScope, activation: StorageHost, data: OwnedData) {
    const { kind, key, services } = slot;
    this.#services = services;
    this.#activation = activation;
    this.#data = data;
    this.#group = groupOf("object", kind, key);
    for (const [name, text] of slot.takeEntries()) {
      this.#put(name, text, name.length + sizeOf(text));
    }
  }

  get size(): number {
    this.#activation.assertActive("read");
    return this.#encoded.size;
  }

  get<V>(name: string): V | undefined {
    this.#activation.assertActive("read");
    const text = this.#encoded.get(name);
    return text === undefined ? undefined : decodeValue(text) as V;
  }

  entries<V>(prefix = ""): IterableIterator<[name: string, value: V]> {
    this.#activation.assertActive("read");
    return [...this.#encoded].filter(([name]) => name.startsWith(prefix))
      .sort(([a], [b]) => a < b ? -1 : 1).values()
      .map(([name, text]): [string, V] => [name, decodeValue(text) as V]);
  }

  set(name: string, value: unknown): void {
    const action = "store a value";
    this.#activation.assertActive(action);
    assertName(action, "name", name);
    const text = encodeValue(value, this.#services.readers, 2 * MAX_VALUE_BYTES);
    const bytes = sizeOf(text);
    const addedBytes = name.length + bytes - this.#bytesOf(name);
    assertFits(action, "it", bytes, MAX_VALUE_BYTES);
    assertFits(action, "its object", this.#bytes + addedBytes, MAX_OBJECT_BYTES);
    if (addedBytes > 0 && this.#data.isFull) {
      this.#services.counts.failedWrites++;
      const message =
        `Cannot ${action} as a member with a replica of it is full: delete data, or add members`;
      throw new ClusterError("full", message);
    }
    this.#put(name, text, addedBytes);
    this.#activation.barrier.write(this.#group + name, text);
  }

  append(value: unknown): void {
    const name = `#${String(this.#lastAppended + 1).padStart(15, "0")}`;
    if (APPENDED.test(name)) return this.set(name, value);
    throw new RangeError(`Cannot append a value as no name follows #${this.#lastAppended}`);
  }

  delete(name: string): void {
    this.#activation.assertActive("delete a value");
    this.#bytes -= this.#bytesOf(name);
    if (this.#encoded.delete(name)) this.#activation.barrier.write(this.#group + name, null);
  }

  clear(): void {
    this.#activation.assertActive("delete values");
    for (const name of this.#encoded.keys()) this.delete(name);
  }

  #bytesOf(name: string): number {
    const text = this.#encoded.get(name);
    return text === undefined ? 0 : name.length + sizeOf(text);
  }

  #put(name: string, text: string, addedBytes: number): void {
    this.#encoded.set(name, text);
    this.#bytes += addedBytes;
    if (APPENDED.test(name)) this.#lastAppended = Math.max(this.#lastAppended, +name.slice(1));
  }
}
