import type { Prng } from "../../kit/pure/prng.ts";
import type { DiskStep } from "../../raft/wal/core/step.ts";

/** A simulated file system error. */
export class DiskFault extends Error {
  override readonly name = "DiskFault";
  /** The POSIX error code. */
  readonly code: string;

  /**
   * @param code The POSIX error code, such as `EIO`, `ENOSPC` or `ENOENT`.
   * @param detail The failed operation or the missing file.
   */
  constructor(code: string, detail: string) {
    super(`${code}: ${detail}`);
    this.code = code;
  }
}

/** The effect of a crash on one unsynced sector. */
export interface SectorFate {
  /** The version that reached the disk: 0 for the synced one, or n for the nth later write. */
  readonly version: number;
  /** Bytes that reached the disk. The rest is from the previous version. @default {all} */
  readonly tornAt?: number;
  /** Whether the written bytes read back as random data. */
  readonly garbage?: boolean;
}

/** Decides which unsynced changes survive a crash. */
export interface CrashPolicy {
  /**
   * Decides the outcome for a sector written `versions` times since the last sync. Called in order
   * of file name, then offset.
   */
  readonly sector: (file: string, offset: number, versions: number) => SectorFate;
  /** Whether the unsynced directory change at `position`, out of `count`, survives. */
  readonly name: (position: number, count: number) => boolean;
}

/** A process crash, which preserves all unsynced changes. */
export const keepAll: CrashPolicy = {
  sector: (_file, _offset, versions) => ({ version: versions }),
  name: () => true,
};

/** A power failure that loses all unsynced changes. */
export const loseAll: CrashPolicy = { sector: () => ({ version: 0 }), name: () => false };

/**
 * A random power failure. Each unsynced sector ends up old, new, at an intermediate version, torn
 * or garbled. A prefix of the directory changes survives, as on a journaling file system.
 */
export function drawnCrash(random: Prng): CrashPolicy {
  const style = random();
  const names = random();
  return {
    sector: (_file, _offset, versions) => {
      if (style < 0.15) return { version: 0 };
      if (style < 0.3) return { version: versions };
      const version = Math.floor(random() * (versions + 1));
      if (version === 0 || style < 0.6) return { version };
      if (style < 0.8) return { version, tornAt: Math.floor(random() * 513) };
      return { version, garbage: random() < 0.3 };
    },
    name: (position, count) => position < Math.floor(names * (count + 1)),
  };
}

/** The size of the units whose outcomes in a crash are independent. */
export const SECTOR_BYTES = 512;

/** The contents of the affected sectors after one write. */
interface Written {
  /** Byte offset of the first sector. */
  readonly offset: number;
  readonly content: Uint8Array;
}

interface Inode {
  live: Uint8Array;
  durable: Uint8Array;
  /** Unsynced writes, oldest first. */
  unsynced: Written[];
}

type NameChange =
  | { readonly type: "link"; readonly name: string; readonly inode: Inode }
  | { readonly type: "rename"; readonly from: string; readonly to: string }
  | { readonly type: "unlink"; readonly name: string };

/**
 * A simulated directory that can lose unsynced changes.
 *
 * Writes are visible immediately and durable after `sync`. Directory entries are durable after
 * `syncDirectory`. As on Linux, a failed `sync` loses some data but marks the file clean, so a
 * later one succeeds without that data.
 */
export class SimDisk {
  /**
   * Called before each step. Returning an error code fails the step without effect, except that a
   * failed `sync` is partly applied.
   */
  fault: (step: DiskStep) => string | undefined = () => undefined;
  capacityBytes: number;
  /** The error code of a write to a full disk: `ENOSPC`, or `EDQUOT` for a quota. */
  fullCode = "ENOSPC";
  #live = new Map<string, Inode>();
  #durable = new Map<string, Inode>();
  #changes: NameChange[] = [];
  readonly #random: Prng;

  /**
   * @param random Chooses the sectors that a failed sync loses, and generates garbage.
   * @param options.capacityBytes The size of the disk. @default {Infinity}
   */
  constructor(random: Prng, options: { readonly capacityBytes?: number } = {}) {
    this.#random = random;
    this.capacityBytes = options.capacityBytes ?? Infinity;
  }

  /** The file names, sorted. */
  get names(): readonly string[] {
    return [...this.#live.keys()].sort();
  }

  /** Returns a copy of all files, including unsynced writes. */
  files(): ReadonlyMap<string, Uint8Array> {
    return new Map(this.names.map((name) => [name, this.#live.get(name)!.live.slice()]));
  }

  /** Returns a file's contents, including unsynced writes. Do not mutate the result. */
  read(name: string): Uint8Array | undefined {
    return this.#live.get(name)?.live;
  }

  /** Durably replaces a file, to set up a test or inject corruption. */
  plant(name: string, bytes: Uint8Array): void {
    const inode = { live: bytes.slice(), durable: bytes.slice(), unsynced: [] };
    this.#live.set(name, inode);
    this.#durable.set(name, inode);
  }

  /** Durably deletes a file. */
  lose(name: string): void {
    this.#live.delete(name);
    this.#durable.delete(name);
  }

  /**
   * Performs a step.
   *
   * @param upToBytes Truncates the write to this length, to simulate a crash during it.
   * @throws {DiskFault} When the step fails.
   */
  perform(step: DiskStep, upToBytes = Infinity): void {
    const code = this.fault(step);
    if (code !== undefined) {
      if (step.type === "sync") this.#failSync(this.#inode(step.file));
      throw new DiskFault(code, step.type);
    }
    switch (step.type) {
      case "write":
        this.#write(this.#inode(step.file), step.offset, step.bytes.subarray(0, upToBytes));
        break;
      case "sync":
        this.#sync(this.#inode(step.file));
        break;
      case "create": {
        const inode = { live: new Uint8Array(), durable: new Uint8Array(), unsynced: [] };
        this.#live.set(step.file, inode);
        this.#changes.push({ type: "link", name: step.file, inode });
        this.#write(inode, 0, new Uint8Array(Math.min(step.sizeBytes, upToBytes)));
        break;
      }
      case "rename": {
        this.#live.set(step.to, this.#inode(step.from));
        this.#live.delete(step.from);
        this.#changes.push({ type: "rename", from: step.from, to: step.to });
        break;
      }
      case "remove":
        if (this.#live.delete(step.file)) this.#changes.push({ type: "unlink", name: step.file });
        break;
      case "syncDirectory":
        this.#durable = new Map(this.#live);
        this.#changes = [];
        break;
      default:
        step satisfies never;
    }
  }

  /** Simulates a crash. The policy decides which unsynced changes survive. */
  crash(policy: CrashPolicy): void {
    const changes = this.#changes;
    this.#changes = [];
    changes.forEach((change, i) => {
      if (!policy.name(i, changes.length)) return;
      if (change.type === "link") this.#durable.set(change.name, change.inode);
      else if (change.type === "unlink") this.#durable.delete(change.name);
      else {
        const inode = this.#durable.get(change.from);
        if (inode === undefined) return;
        this.#durable.delete(change.from);
        this.#durable.set(change.to, inode);
      }
    });
    for (const [name, inode] of [...this.#durable].sort(([a], [b]) => a < b ? -1 : 1)) {
      this.#settle(inode, (offset, versions) => policy.sector(name, offset, versions));
      inode.live = inode.durable.slice();
    }
    this.#live = new Map(this.#durable);
  }

  /** Clones the disk with its unsynced writes, to try another crash outcome. */
  fork(): SimDisk {
    const copy = new SimDisk(this.#random, { capacityBytes: this.capacityBytes });
    copy.fullCode = this.fullCode;
    const inodes = new Map<Inode, Inode>();
    const copied = (inode: Inode): Inode => {
      const known = inodes.get(inode);
      if (known !== undefined) return known;
      const { live, durable, unsynced } = inode;
      const fresh = { live: live.slice(), durable: durable.slice(), unsynced: [...unsynced] };
      inodes.set(inode, fresh);
      return fresh;
    };
    copy.#live = new Map([...this.#live].map(([name, inode]) => [name, copied(inode)]));
    copy.#durable = new Map([...this.#durable].map(([name, inode]) => [name, copied(inode)]));
    copy.#changes = this.#changes.map((change) =>
      change.type === "link" ? { ...change, inode: copied(change.inode) } : change
    );
    return copy;
  }

  #inode(name: string): Inode {
    const inode = this.#live.get(name);
    if (inode === undefined) throw new DiskFault("ENOENT", name);
    return inode;
  }

  #write(inode: Inode, offset: number, bytes: Uint8Array): void {
    const over = this.#excess(offset + bytes.length - inode.live.length);
    const end = offset + bytes.length - Math.min(over, bytes.length);
    inode.live = written(inode.live, offset, bytes.subarray(0, end - offset));
    const from = offset - offset % SECTOR_BYTES;
    const content = inode.live.slice(from, Math.ceil(end / SECTOR_BYTES) * SECTOR_BYTES);
    inode.unsynced.push({ offset: from, content });
    if (over > 0) throw new DiskFault(this.fullCode, "write");
  }

  /** Returns the bytes by which growing a file would exceed the capacity. */
  #excess(growth: number): number {
    if (this.capacityBytes === Infinity) return 0;
    let used = Math.max(0, growth);
    for (const { live } of new Set(this.#live.values())) used += live.length;
    return Math.max(0, used - this.capacityBytes);
  }

  /** Flushes only dirty sectors, so data lost by an earlier failed sync stays lost. */
  #sync(inode: Inode): void {
    for (const { offset, content } of inode.unsynced) {
      inode.durable = written(inode.durable, offset, content);
    }
    inode.unsynced = [];
  }

  #failSync(inode: Inode): void {
    this.#settle(inode, (_offset, versions) => ({ version: this.#random() < 0.5 ? versions : 0 }));
  }

  /** Randomizes the modified bytes and preserves the synced ones. */
  #spoil(content: Uint8Array, offset: number, durable: Uint8Array): void {
    for (let i = 0; i < content.length; i++) {
      if (content[i] !== (durable[offset + i] ?? 0)) content[i] = this.#random() * 256;
    }
  }

  /** Persists the surviving version of each dirty sector and marks the file clean. */
  #settle(inode: Inode, fate: (offset: number, versions: number) => SectorFate): void {
    for (const [offset, versions] of sectorsOf(inode.unsynced)) {
      const { version, tornAt = SECTOR_BYTES, garbage = false } = fate(offset, versions.length);
      if (version === 0) continue;
      const old = version === 1
        ? inode.durable.slice(offset, offset + SECTOR_BYTES)
        : versions[version - 2]!;
      const content = versions[version - 1]!.slice();
      for (let i = tornAt; i < content.length; i++) content[i] = old[i] ?? 0;
      if (garbage) this.#spoil(content, offset, inode.durable);
      inode.durable = written(inode.durable, offset, content);
    }
    inode.unsynced = [];
  }
}

/** The buffers that hold one file, followed by zeros. Without that room each append would copy its file. */
const SPACIOUS = new WeakSet<ArrayBufferLike>();

/** Writes bytes at an offset, in place unless the file has to grow. */
function written(file: Uint8Array, offset: number, bytes: Uint8Array): Uint8Array {
  let all = file;
  const end = offset + bytes.length;
  if (end > file.length) {
    const hasRoom = SPACIOUS.has(file.buffer) && end <= file.buffer.byteLength;
    all = new Uint8Array(
      hasRoom ? file.buffer : new ArrayBuffer(Math.max(end, 2 * file.length)),
      0,
      end,
    );
    if (!hasRoom) all.set(file);
    SPACIOUS.add(all.buffer);
  }
  all.set(bytes, offset);
  return all;
}

/** Returns the versions of each sector, oldest first, sorted by offset. */
function sectorsOf(writes: readonly Written[]): readonly (readonly [number, Uint8Array[]])[] {
  const sectors = new Map<number, Uint8Array[]>();
  for (const { offset, content } of writes) {
    for (let at = 0; at < content.length; at += SECTOR_BYTES) {
      const versions = sectors.get(offset + at) ?? [];
      versions.push(content.subarray(at, at + SECTOR_BYTES));
      sectors.set(offset + at, versions);
    }
  }
  return [...sectors].sort(([a], [b]) => a - b);
}
