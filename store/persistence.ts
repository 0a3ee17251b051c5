/**
 * What of a member outlives its process.
 *
 * @module
 */
import {
  type MemberId,
  memberOf,
  type MemberRecord,
  type Profile,
  type State,
} from "../coordination/core/state.ts";
import { Copies, type CopiesRecord } from "./copies.ts";
import { Journal, type JournalOptions } from "./wal/journal.ts";
import { rootOf } from "./tables.ts";
import { gathering } from "./turn.ts";

type Options = JournalOptions<CopiesRecord>;

/** Opens a simulated disk. */
export type OpenDisk = (clock: Options["clock"]) => Options["files"];

/** Small, so that simulations compact and extend their logs often. */
const SIMULATED_LOG = { directory: "data", slackBytes: 1_024, aheadBytes: 1_024 };

/** Options of {@link Persistence}. */
export interface PersistenceOptions extends Pick<Options, "clock" | "defer" | "logger"> {
  /** The member's directory; `undefined`: all is in memory. */
  readonly dir: string | OpenDisk | undefined;
  /** Whether the application has data of its own that goes with the process. */
  readonly forgets: boolean;
  /** Has it committed what the others must know. */
  readonly announce: (profile: Partial<Profile>) => Promise<unknown>;
}

/** Opens and closes the disk below the copies of a member. */
export class Persistence {
  readonly #options: PersistenceOptions;
  readonly copies: Copies = new Copies();
  /** Shared by the disk and the network, so that what one turn writes is synced and sent together. */
  readonly defer: (act: () => void) => void;
  #known: MemberRecord | undefined;
  #isAnnouncing = false;
  #opened: Promise<void> | undefined;
  #lock: AsyncDisposable | undefined;

  constructor(options: PersistenceOptions) {
    this.#options = options;
    this.defer = gathering(options.defer);
  }

  /** What the others must know of it. A folder that knows no cluster is new, or was emptied: whatever the table says, it holds nothing. */
  get profile(): Pick<Profile, "durable" | "disk"> {
    const { dir, forgets } = this.#options;
    if (dir === undefined) return { durable: false };
    const { root, fails } = this.copies;
    return { durable: !forgets && root !== "", disk: fails ? "fails" : "works" };
  }

  /** Reads what the process before left. @throws {Error} When that is damaged, or another process has it. */
  open(): Promise<void> {
    return this.#opened ??= this.#open();
  }

  /** Takes a state that is current. */
  update(state: State, member: MemberId): void {
    this.#belongTo(rootOf(state));
    this.#known = memberOf(state, member);
    this.#announce();
  }

  #announce(): void {
    const { profile } = this;
    if (this.#known === undefined || profile.disk === undefined || this.#isAnnouncing) return;
    if (this.#known.disk === profile.disk && this.#known.durable === profile.durable) return;
    this.#isAnnouncing = true;
    this.#options.announce(profile).then(() => {
      this.#isAnnouncing = false;
      if (this.profile.disk !== profile.disk) this.#announce();
    }, () => {}); // the member has ended
  }

  #belongTo(root: string): void {
    const { root: before, size, journal } = this.copies;
    if (root === before) return;
    this.copies.apply(["cluster", root]);
    if (journal === undefined || size === 0) return;
    journal.setAside(`former-${before.replace(/\W/g, "")}-`);
    this.#options.logger.error(
      "the data on the disk is another cluster's, and is not used: its files are kept as data/former-*",
      { cluster: before },
    );
  }

  async close(): Promise<void> {
    await this.#opened?.catch(() => {});
    try {
      await this.copies.journal?.close();
    } finally {
      await this.#lock?.[Symbol.asyncDispose]();
    }
  }

  async #open(): Promise<void> {
    const { dir } = this.#options;
    if (dir === undefined) return;
    const options = {
      ...this.#options,
      content: this.copies,
      defer: this.defer,
      changed: () => this.#announce(),
    };
    if (typeof dir !== "string") {
      return this.copies.attach(
        await Journal.open({ ...options, ...SIMULATED_LOG, files: dir(options.clock) }),
      );
    }
    const { openJournal } = await import("./wal/machine.ts");
    const { journal, lock } = await openJournal(`${dir}/data`, options);
    this.#lock = lock;
    this.copies.attach(journal);
  }
}
