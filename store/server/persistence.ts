import { lineageOf } from "../../coordination/core/bootstrap/hello.ts";
import {
  type MemberId,
  memberOf,
  type MemberRecord,
  type Profile,
  type State,
} from "../../coordination/core/state.ts";
import { Journal, type JournalOptions } from "../wal/journal.ts";
import { Replicas } from "./replicas.ts";
import { loadModule } from "../../kit/load_module.ts";

/** Opens a simulated disk. */
export type OpenDisk = (clock: JournalOptions["clock"]) => JournalOptions["files"];

/** Small, so that simulations compact and extend their logs often. */
const SIMULATED_LOG = { directory: "data", slackBytes: 1_024, aheadBytes: 1_024 };

/** Options of {@link Persistence}. */
export interface PersistenceOptions
  extends Pick<JournalOptions, "clock" | "defer" | "logger" | "fail"> {
  /** The member's directory; `undefined`: all data is in memory. */
  readonly dir: string | OpenDisk | undefined;
  /** Whether the application has partition data of its own that a restart loses. */
  readonly hasVolatileData: boolean;
  /** Commits a change of this member's profile. */
  readonly announce: (profile: Partial<Profile>) => Promise<unknown>;
}

/** Opens and closes the write-ahead log of a member, and tells the cluster about its disk. */
export class Persistence {
  readonly replicas: Replicas = new Replicas();
  readonly #options: PersistenceOptions;
  #committed: MemberRecord | undefined;
  #isAnnouncing = false;
  #opened: Promise<void> | undefined;
  #lock: AsyncDisposable | undefined;

  constructor(options: PersistenceOptions) {
    this.#options = options;
  }

  /** A directory that names no cluster is new or was emptied: it has no data, whatever the assignments say. */
  get profile(): Pick<Profile, "durable" | "disk"> {
    const { dir, hasVolatileData } = this.#options;
    if (dir === undefined) return { durable: false };
    const { lineage, hasDiskFailed } = this.replicas;
    return { durable: !hasVolatileData && lineage !== "", disk: hasDiskFailed ? "fails" : "works" };
  }

  /** Replays the log. @throws {Error} When it is damaged, or another process has locked it. */
  open(): Promise<void> {
    return this.#opened ??= this.#open();
  }

  /** Applies a state that is current. */
  update(state: State, member: MemberId): void {
    this.#adopt(lineageOf(state.cluster));
    this.#committed = memberOf(state, member);
    this.#announce();
  }

  async close(): Promise<void> {
    await this.#opened?.catch(() => {});
    try {
      await this.replicas.journal?.close();
    } finally {
      await this.#lock?.[Symbol.asyncDispose]();
    }
  }

  #announce(): void {
    const { profile } = this;
    if (this.#committed === undefined || profile.disk === undefined || this.#isAnnouncing) return;
    if (this.#committed.disk === profile.disk && this.#committed.durable === profile.durable) {
      return;
    }
    this.#isAnnouncing = true;
    this.#options.announce(profile).then(() => {
      this.#isAnnouncing = false;
      if (this.profile.disk !== profile.disk) this.#announce();
    }, () => {/* The member has closed. */}).catch(this.#options.fail);
  }

  #adopt(lineage: string): void {
    const { lineage: previous, all: { size }, journal } = this.replicas;
    if (lineage === previous) return;
    this.replicas.apply(["cluster", lineage]);
    if (journal === undefined || size === 0) return;
    journal.archive(`former-${previous.replace(/\W/g, "")}-`);
    this.#options.logger.error(
      "the data on the disk is another cluster's, and is not used: its files are kept as data/former-*",
      { cluster: previous },
    );
  }

  async #open(): Promise<void> {
    const { dir, clock } = this.#options;
    if (dir === undefined) return;
    const options = { ...this.#options, content: this.replicas, changed: () => this.#announce() };
    if (typeof dir !== "string") {
      return this.replicas.attach(
        await Journal.open({ ...options, ...SIMULATED_LOG, files: dir(clock) }),
      );
    }
    const { openJournal } = await loadModule(
      "store/wal/machine",
      () => import("../wal/machine.ts"),
    );
    const { journal, lock } = await openJournal(`${dir}/data`, options);
    this.#lock = lock;
    this.replicas.attach(journal);
  }
}
