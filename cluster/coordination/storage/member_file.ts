/**
 * `member.json`, and the copy from which it is repaired.
 *
 * @module
 */
import type { Proof } from "../core/deletion.ts";
import { type FileSystem, readIfPresent, writeAtomically } from "../../../kit/files/file_system.ts";
import { IDENTITY } from "../codec.ts";
import { MAX_PROTOCOL } from "../core/levels.ts";
import { decodeChecked, encodeChecked } from "./checked_json.ts";
import type { MemberIdentity } from "./member_storage.ts";

/** What `member.json` holds. */
export interface MemberFile extends MemberIdentity {
  /** The highest protocol level that this directory was used with. */
  readonly format: number;
  /** The folder of the log, and the cluster and name that it was made for. */
  readonly log?: {
    readonly folder: string;
    readonly cluster: string;
    readonly nodeId: string;
    /** Why it may be deleted, once the member has given it up. A crash may leave some of its files. */
    readonly proof?: Proof;
  };
}

const FILE = "member.json";
const COPY = "member.json.copy";

/** The two files of one directory. */
export class MemberFiles {
  /** The path of the file, if it had to be repaired. */
  repaired: string | undefined;
  readonly #files: FileSystem;
  readonly #directory: string;
  /** What the copy holds, without the cached state, which changes too often to be copied each time. */
  #copied: string | undefined;

  constructor(files: FileSystem, directory: string) {
    this.#files = files;
    this.#directory = directory;
  }

  /** @throws {Error} When both are damaged, or of a later format. Nothing is changed then. */
  async read(): Promise<MemberFile | undefined> {
    const path = `${this.#directory}/${FILE}`;
    const bytes = await readIfPresent(this.#files, path);
    const copyBytes = await readIfPresent(this.#files, `${this.#directory}/${COPY}`);
    if (bytes === undefined && copyBytes === undefined) return undefined;
    const [own, copy] = [decode(bytes), decode(copyBytes)];
    this.#copied = copy && identityOf(copy);
    // The checksum does not cover the format, but a later release writes that into both files.
    const isMisread = own !== undefined && !isReadable(own) && copy !== undefined &&
      isReadable(copy) && identityOf({ ...own, format: copy.format }) === this.#copied;
    const file = isMisread ? copy : own ?? copy;
    if (file === undefined) {
      throw new Error(
        `Cannot read ${path} as it is damaged: see "A damaged directory" in the runbook, and delete nothing`,
      );
    }
    if (!isReadable(file)) {
      throw new Error(
        `Cannot read ${path} as its format must be at most ${MAX_PROTOCOL}: current value is ${file.format}, of a later version`,
      );
    }
    if (file !== own) this.repaired = path;
    return file;
  }

  /** Writes whichever of the two does not hold what {@link read} has returned. */
  async complete(file: MemberFile): Promise<void> {
    if (this.repaired !== undefined || this.#copied !== identityOf(file)) await this.write(file);
  }

  async write(file: MemberFile): Promise<void> {
    const bytes = encodeChecked(IDENTITY.encode(file) as object);
    await writeAtomically(this.#files, this.#directory, { name: FILE, bytes });
    if (this.#copied === identityOf(file)) return;
    await writeAtomically(this.#files, this.#directory, { name: COPY, bytes });
    this.#copied = identityOf(file);
  }
}

function decode(bytes: Uint8Array | undefined): MemberFile | undefined {
  const file: Partial<MemberFile> | undefined = IDENTITY.decode(bytes && decodeChecked(bytes));
  const isComplete = typeof file?.incarnation === "number" && typeof file.name === "string";
  return isComplete || (file?.format ?? 0) > MAX_PROTOCOL ? file as MemberFile : undefined;
}

function isReadable({ format = 1 }: MemberFile): boolean {
  return format >= 1 && format <= MAX_PROTOCOL;
}

function identityOf({ state: _, ...file }: MemberFile & { readonly state?: unknown }): string {
  return JSON.stringify(file);
}
