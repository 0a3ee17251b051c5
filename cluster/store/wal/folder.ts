/**
 * The files of a journal. `snapshot-N` covers everything before `log-N`; then come `log-N`, `log-N+1`, …. The first log has no snapshot.
 *
 * @module
 */
import type { FileSystem } from "../../../kit/files/file_system.ts";
import type { WalRecord } from "../core/replica/records.ts";
import { decodeBody } from "./batch_body.ts";
import { BatchReader, decodeHeader, type FileHeader, LATEST_FORMAT } from "./batches.ts";

/** The location of a journal. */
export interface Folder {
  readonly files: FileSystem;
  readonly directory: string;
}

/** The position at which a journal resumes. */
export interface Recovered {
  /** The number of the last log, or 0 if there is none. */
  readonly number: number;
  /** The end of that log. */
  readonly offset: number;
  /** Whether that log has an earlier format, so that nothing may be appended to it. */
  readonly isOutdated: boolean;
  /** The size of all files that were read. */
  readonly bytes: number;
}

/** A file of a journal is damaged or missing. */
export class DamagedFileError extends Error {
  /** The file's name. */
  readonly file: string;
  /** Continues a sentence that begins with the name. */
  readonly how: string;

  constructor(directory: string, file: string, how: string) {
    super(`Cannot read the data as ${directory}/${file} ${how}`);
    this.file = file;
    this.how = how;
  }
}

const NAME = /^(log|snapshot)-([1-9]\d*)(\.tmp)?$/;

/** Replays every synced record, in order. @throws {Error} When a file is damaged, missing, or of a later format. */
export async function recover(
  folder: Folder,
  apply: (record: WalRecord) => void,
): Promise<Recovered> {
  const { files, directory } = folder;
  const names = await files.list(directory);
  const highest = (kind: string) =>
    names.map((name) => NAME.exec(name))
      .reduce(
        (max, match) => match?.[1] === kind && !match[3] ? Math.max(max, Number(match[2])) : max,
        0,
      );
  const first = highest("snapshot");
  const last = Math.max(first, highest("log"));
  const snapshot = first > 0 ? await replay(folder, `snapshot-${first}`, apply) : undefined;
  if (snapshot && !snapshot.end) throw damaged(folder, `snapshot-${first}`, "ends too early");
  let bytes = snapshot?.offset ?? 0;
  let offset = 0;
  let isOutdated = false;
  for (let number = Math.max(1, first); number <= last; number++) {
    const name = `log-${number}`;
    if (!names.includes(name)) throw damaged(folder, name, "is missing");
    const log = await replay(folder, name, apply, ({ logBytes }) => {
      // Checked first, since records after a gap must not be applied.
      if (number > first && logBytes !== offset) {
        throw damaged(folder, `log-${number - 1}`, "ends too early");
      }
    });
    if (number === first && log.offset < snapshot!.end!.logBytes) {
      throw damaged(folder, name, "ends too early");
    }
    offset = log.offset;
    isOutdated = log.header.format < LATEST_FORMAT;
    bytes += offset;
  }
  await files.syncDirectory(directory);
  await removeObsolete(folder, first);
  return { number: last, offset, isOutdated, bytes };
}

/** The names of the finished files: snapshots first, and each kind in order. */
export async function journalFiles({ files, directory }: Folder): Promise<readonly string[]> {
  return (await files.list(directory)).map((name) => NAME.exec(name))
    .filter((match) => match !== null && match[3] === undefined)
    .sort((a, b) => b![1]!.length - a![1]!.length || Number(a![2]) - Number(b![2]))
    .map((match) => match![0]);
}

/** Removes temporary files and those that a snapshot replaces. */
export async function removeObsolete(
  { files, directory }: Folder,
  snapshot: number,
): Promise<void> {
  for (const name of await files.list(directory)) {
    const [, , number, unfinished] = NAME.exec(name) ?? [];
    if (unfinished === undefined && !(Number(number) < snapshot)) continue;
    await files.remove(`${directory}/${name}`);
  }
}

async function replay(
  folder: Folder,
  name: string,
  apply: (record: WalRecord) => void,
  checkHeader?: (header: FileHeader) => void,
): Promise<{ header: FileHeader; end: FileHeader | undefined; offset: number }> {
  const path = `${folder.directory}/${name}`;
  const file = await folder.files.open(path, "write");
  try {
    const reader = new BatchReader(file, await file.sizeBytes());
    const first = await reader.next();
    const header = first && decodeHeader(first);
    if (header === undefined) throw damaged(folder, name, "is damaged at its beginning");
    if (!(header.format <= LATEST_FORMAT)) {
      throw new Error(
        `Cannot read ${path} as its format must be at most ${LATEST_FORMAT}: current value is ${header.format}, of a later version`,
      );
    }
    checkHeader?.(header);
    let end: FileHeader | undefined;
    for (let body; end === undefined && (body = await reader.next());) {
      end = decodeHeader(body);
      if (end === undefined) decodeBody(body, apply);
    }
    const { offset, last } = reader;
    if (await reader.hasLaterBatch()) throw damaged(folder, name, `is damaged at byte ${offset}`);
    // The previous process may have exited before its last sync, or after one that failed.
    await file.write(last, offset - last.length);
    await file.sync();
    return { header, end, offset };
  } finally {
    await file.close();
  }
}

function damaged({ directory }: Folder, name: string, how: string): Error {
  return new DamagedFileError(directory, name, how);
}
