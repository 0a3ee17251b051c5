import { lineageOf } from "../../coordination/core/bootstrap/hello.ts";
import {
  type MemberId,
  memberOf,
  type MemberRecord,
  type Profile,
  type State,
} from "../../coordination/core/state.ts";
import { deleteDurable, type Proof } from "../../coordination/core/deletion.ts";
import { Aside } from "../../coordination/storage/aside.ts";
import type { Damage } from "../../coordination/storage/damage.ts";
import { DamagedFileError, type Folder } from "../wal/folder.ts";
import { moveJournal } from "../wal/journal_copy.ts";
import { AsideReports, type AsideReportsOptions } from "./aside_reports.ts";
import { DamagedFolders, type DamagedFoldersOptions } from "./damaged_folders.ts";
import { Journal, type JournalOptions } from "../wal/journal.ts";
import { Replicas } from "./replicas.ts";
import { SavedTails } from "./saved_tails.ts";
import { loadModule } from "../../../kit/load_module.ts";

/** Opens a simulated disk. */
export type OpenDisk = (clock: JournalOptions["clock"]) => JournalOptions["files"];

/** Small, so that simulations compact and extend their logs often. */
const SIMULATED_LOG = { directory: "data", slackBytes: 1_024, aheadBytes: 1_024 };

/** Options of {@link Persistence}. */
export interface PersistenceOptions
  extends
    Pick<JournalOptions, "clock" | "defer" | "logger" | "fail">,
    AsideReportsOptions,
    Pick<DamagedFoldersOptions, "judge"> {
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
  /** Set while the log cannot be replayed. The member has no replicas then, and must open no session. */
  damage: Damage | undefined;
  readonly #options: PersistenceOptions;
  #committed: MemberRecord | undefined;
  #isAnnouncing = false;
  /** Whether the log on the disk names a cluster, so that a later start without one has lost data. */
  #namesCluster = false;
  #opened: Promise<void> | undefined;
  #asideReports: AsideReports | undefined;
  /** The incarnation and the cluster of the latest state. */
  #membership = "";
  #lock: AsyncDisposable | undefined;

  constructor(options: PersistenceOptions) {
    this.#options = options;
  }

  /** A directory that names no cluster is new or was emptied: it has no data, whatever the assignments say. */
  get profile(): Pick<Profile, "durable" | "disk"> {
    const { dir, hasVolatileData } = this.#options;
    if (dir === undefined) return { durable: false };
    const disk = this.replicas.hasDiskFailed ? "fails" : "works";
    return { durable: !hasVolatileData && this.#namesCluster, disk };
  }

  /** {@link AsideReports.spaceProblem}. */
  spaceProblem(name: string): string | undefined {
    return this.#asideReports?.spaceProblem(name);
  }

  /** Replays the log. @throws {Error} When it cannot be read, or another process has locked it. */
  open(): Promise<void> {
    return this.#opened ??= this.#open();
  }

  /** Applies a state that is current. */
  update(state: State, member: MemberId): void {
    this.#adopt(lineageOf(state.cluster));
    this.#committed = memberOf(state, member);
    this.#announce();
    // A Raft log is set aside only when the membership changes.
    if (this.#membership !== (this.#membership = `${member} ${state.cluster}`)) {
      this.#asideReports?.check();
    }
  }

  /** Resolves once a copy of all replicas is set aside. */
  async setAside(why: string): Promise<void> {
    this.replicas.setAside(why);
    await this.replicas.journal?.synced();
  }

  async close(): Promise<void> {
    await this.#opened?.catch(() => {});
    this.#asideReports?.close();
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
      const { disk, durable } = this.profile;
      if (disk !== profile.disk || durable !== profile.durable) this.#announce();
    }, () => {/* The member has closed. */}).catch(this.#options.fail);
  }

  #adopt(lineage: string): void {
    const { replicas } = this;
    if (lineage === replicas.lineage) return;
    const doubt = `the data belongs to another cluster, ${replicas.lineage}`;
    for (const partition of replicas.all.keys()) replicas.drop(partition, () => ({ doubt }));
    replicas.apply(["cluster", lineage]);
    replicas.journal?.afterSync(() => {
      this.#namesCluster = true;
      this.#announce();
    });
  }

  async #open(): Promise<void> {
    const { dir, clock } = this.#options;
    if (dir === undefined) return;
    const folder = typeof dir === "string"
      ? await this.#lockFolder(`${dir}/data`)
      : { ...SIMULATED_LOG, files: dir(clock) };
    const aside = new Aside(folder.files, typeof dir === "string" ? `${dir}/aside` : "aside");
    const damaged = new DamagedFolders({ ...this.#options, aside, files: folder.files });
    this.#asideReports = new AsideReports(aside, {
      ...this.#options,
      journal: () => this.replicas.journal,
      onFull: () => void damaged.free(),
    });
    try {
      await this.#replay(folder, aside);
    } catch (error) {
      if (!(error instanceof DamagedFileError)) throw error;
      this.replicas.reset();
      const { message } = error;
      const setAside = async (proof: Proof) => {
        const path = await deleteDurable(
          proof,
          () => aside.keepDamagedData(message, (to) => moveJournal(folder, to)),
        );
        await this.#replay(folder, aside);
        this.damage = undefined;
        return path;
      };
      this.damage = { message, losesReplicas: true, setAside };
    }
  }

  async #lockFolder(directory: string): Promise<Folder> {
    const { lockFolder } = await loadModule(
      "cluster/store/wal/machine",
      () => import("../wal/machine.ts"),
    );
    const { files, lock } = await lockFolder(directory);
    this.#lock = lock;
    return { files, directory };
  }

  async #replay(folder: Folder, aside: Aside): Promise<void> {
    const changed = () => {
      this.#announce();
      this.#asideReports!.check();
    };
    const journal = await Journal.open({
      ...this.#options,
      ...folder,
      content: this.replicas,
      changed,
    });
    this.#namesCluster = this.replicas.lineage !== "";
    const tails = new SavedTails({ ...this.#options, journal, aside, files: folder.files });
    const copyJournal = (why: string) =>
      journal.setAside(aside, why, (path) => {
        this.#options.logger.error(
          `a copy of this member's data is set aside in ${path}, as ${why}`,
        );
        this.#asideReports!.check();
      });
    this.replicas.attach(journal, copyJournal, (tail) => tails.save(this.replicas.lineage, tail));
  }
}
