import type { StoredFormat } from "../../member/backup/stored_formats.ts";
import { JOBS_GROUP, namespaceOf } from "../../store/core/keys.ts";
import { LAST_TOKEN as LOCK_TOKEN } from "./core/locks.ts";
import { type JobRecord, PREFIX } from "./core/runs.ts";
import { LAST_TOKEN as SINGLETON_TOKEN } from "./core/singletons.ts";
import { RECORD } from "./engine/codec.ts";

const JOB_RECORDS = JOBS_GROUP + PREFIX;

const decode = (text: string): JobRecord => RECORD.decode(JSON.parse(text)) as JobRecord;
const encode = (record: JobRecord): string => JSON.stringify(RECORD.encode(record));

/** A backup has the records of jobs. Of locks and singletons, it keeps only the highest token. */
export const JOB_KEYS: StoredFormat = {
  namespaces: [namespaceOf(JOBS_GROUP)],
  placementKeyOf: (key) => key.startsWith(JOB_RECORDS) ? key.slice(JOB_RECORDS.length) : undefined,
  tokenOf(key, text) {
    if (key.startsWith(JOB_RECORDS)) return decode(text).token;
    return key === JOBS_GROUP + LOCK_TOKEN || key === JOBS_GROUP + SINGLETON_TOKEN
      ? Number(text)
      : 0;
  },
  // No session has the number 0, so a run in progress counts as lost, or is retried.
  portable(_, text) {
    const { grant, disposal, ...record } = decode(text);
    return encode({
      ...record,
      grant: grant && { ...grant, session: 0 },
      disposal: disposal?.isFinal ? { ...disposal, session: 0 } : undefined,
    });
  },
  // The runs that this cluster has granted are neither repeated nor forgotten.
  merge(restored, own) {
    const [theirs, ours] = [decode(restored), decode(own)];
    const { grant, again } = ours.grant ?? ours.again ? ours : theirs;
    return encode({
      ...theirs,
      handledMs: Math.max(theirs.handledMs, ours.handledMs),
      token: Math.max(theirs.token, ours.token),
      grant,
      again,
      disposal: ours.disposal,
    });
  },
};
