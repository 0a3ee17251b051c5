/**
 * One candidacy for controller, and the term that follows if it wins.
 *
 * @module
 */
import { InvariantError } from "../../../kit/pure/assert.ts";
import type { KeyValueError } from "./key_value.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { NO_STATE, type State } from "../core/state.ts";
import { CohortWatch } from "../controller/cohort_watch.ts";
import { Controller, type ControllerOptions } from "../controller/controller.ts";
import type { ControllerRequest, ControllerResponse } from "../controller/messages.ts";
import { ControllerKey } from "./controller_key.ts";
import { type Document, firstDocument } from "./core/history.ts";
import { isUnplaced } from "../core/bootstrap/cohort.ts";
import { lineageOf } from "../core/bootstrap/hello.ts";
import { changesOf, shareUnchanged } from "./document.ts";
import { DocumentWriter, MIN_INTERVAL_MS } from "./document_writer.ts";
import { startingAddrs } from "./starting_members.ts";
import type { ExternalStrategyOptions } from "./strategy_options.ts";

/** Bounds the query and the warning about other clusters. */
const MAX_NAMED_CLUSTERS = 5;

/** Options of {@link Term}. */
export interface TermOptions
  extends ExternalStrategyOptions, Pick<ControllerOptions, "queryReplicas"> {
  /** The keys as last read. Acquiring the controller key proves that they are current. */
  readonly entries: ReadonlyMap<string, Uint8Array>;
  readonly stored: Document | undefined;
  /** The verifier of this member's secret. */
  readonly verifier: string;
  /** Asks the members for the newest state that the service has lost. */
  readonly findLost: (key: ControllerKey) => Promise<State | undefined>;
  /** Called with each committed state. */
  readonly written: (state: State) => void;
}

/** A term of this member. */
export class Term {
  readonly #options: TermOptions;
  readonly key: ControllerKey;
  readonly cohort: CohortWatch;
  readonly #writer: DocumentWriter;
  readonly #controller: Controller;
  readonly #begun = Promise.withResolvers<void>();
  #state: State = NO_STATE;
  #verifiedMs = -Infinity;
  /** Resolves when it is over, for whatever reason. */
  readonly ended: Promise<void>;

  constructor(options: TermOptions) {
    this.#options = options;
    const { clock, random, name, profile, keys, entries, verifier, pinSecret } = options;
    const key = this.key = new ControllerKey({
      ...options,
      key: keys.controller,
      before: entries.get(keys.controller),
      holder: {
        name,
        addr: profile().addr,
        id: Math.floor(random() * 2 ** 52).toString(36),
        verifier,
        ...pinSecret && { pinned: true },
      },
    });
    this.#writer = new DocumentWriter({ ...options, key, written: (one) => this.#written(one) });
    const state = () => this.#state;
    this.cohort = new CohortWatch({ ...options, state, expected: options.minClusterSize });
    this.#controller = new Controller({
      ...options,
      clock: { now: () => key.answeredMs, setTimer: (ms, fire) => clock.setTimer(ms, fire) },
      state,
      cohort: this.cohort,
      log: {
        propose: (command) => this.#writer.propose(command),
        verifyLeader: () => this.#verify(),
        maxVerifications: 1, // a connection to PostgreSQL runs one statement at a time
        leaderAddr: () => undefined,
        admit: () => Promise.resolve(true),
        idle: () => {},
      },
    });
    this.ended = this.#run();
  }

  /** Whether it got the key. */
  get won(): boolean {
    return this.key.holder.beat > 0;
  }

  /** Whether it has written its first document. */
  get begun(): boolean {
    return this.#state !== NO_STATE;
  }

  /** Members see the key before the term has started, so their requests wait for that. */
  async handle(request: ControllerRequest): Promise<ControllerResponse> {
    if (this.key.problem === undefined) await this.#begun.promise;
    // A member that has not yet seen a re-bootstrap must not be told that it was evicted.
    const isBehind = "cluster" in request && request.cluster !== this.#state.cluster;
    return isBehind ? { type: "notController" } : await this.#controller.handle(request);
  }

  /** Writes a heartbeat now, for a new process that waits to see one. */
  beat(): void {
    this.#writer.beat();
  }

  /** Releases the key, if the service responds promptly. */
  async resign(): Promise<void> {
    const { clock, timing } = this.#options;
    this.#writer.stop();
    if (this.key.problem !== undefined) this.key.end();
    await this.ended.finally(clock.setTimer(timing.responseMs, () => this.key.end()));
  }

  async #run(): Promise<void> {
    try {
      await this.key.write([]);
      const document = await this.#begin();
      this.#begun.resolve();
      await this.#writer.run(document);
      this.#controller.close();
      await this.key.resign();
    } catch (error) {
      if (error instanceof InvariantError) this.#options.fail(error);
      else if (!this.key.signal.aborted) {
        this.#options.logger.warn("stepping down as controller", { error });
      }
    } finally {
      this.key.end();
      this.#controller.close();
      this.#begun.resolve();
    }
  }

  async #begin(): Promise<Document> {
    const { stored, findLost, wallMs, random, keys, entries, logger, keyValue } = this.#options;
    const { partitions = 64, hash = "xxh64" } = this.#options;
    const lost = await findLost(this.key);
    const first = firstDocument({
      stored,
      lost,
      partitions,
      hash,
      wallMs: wallMs(),
      draw: random(),
    });
    const listed = new Set(first.state.settings.map(({ version }) => keys.settings + version));
    const strays = [...entries.keys()]
      .filter((key) => key.startsWith(keys.settings) && !listed.has(key));
    await this.key.write([
      ...changesOf(keys, lost === undefined ? first.state : NO_STATE, first),
      ...strays.map((key) => [key, undefined] as const),
    ]);
    const { cluster } = first.state;
    if (lost !== undefined) {
      logger.warn(`wrote the newest state that a member knew back to ${keyValue.service.name}`, {
        cluster,
      });
    } else logger.info(stored ? "is the controller now" : "bootstrapped a cluster", { cluster });
    if (stored === undefined && lost === undefined) {
      void this.#reportOrphans(cluster);
      void this.#reportOtherClusters();
    }
    const starting = isUnplaced(first.state)
      ? await startingAddrs(this.#options, this.key.signal)
      : [];
    for (const addr of starting) if (addr !== this.key.holder.addr) this.cohort.observe({ addr });
    const document = { ...first, state: shareUnchanged(first.state) };
    this.#written(document);
    this.#controller.begin();
    return document;
  }

  async #reportOrphans(cluster: string): Promise<void> {
    const { storage, keyValue, keys, logger } = this.#options;
    if (!await storage?.hasOtherLineage?.(lineageOf(cluster)).catch(() => false)) return;
    logger.error(
      `${keyValue.service.name} has data of an earlier cluster of this name, but has lost its state below ${keys.prefix}, so this cluster starts empty: stop all members and restore both tables, or delete the old data`,
    );
  }

  /** A changed or mistyped `clusterName` would otherwise look like a loss of all data. */
  async #reportOtherClusters(): Promise<void> {
    const { keyValue, clusterName, logger } = this.#options;
    const names = await keyValue.otherClusters?.(MAX_NAMED_CLUSTERS + 1).catch(() => []) ?? [];
    if (names.length === 0) return;
    const named = names.slice(0, MAX_NAMED_CLUSTERS).map((name) => JSON.stringify(name)).join(", ");
    const more = names.length > MAX_NAMED_CLUSTERS ? " and more" : "";
    logger.warn(
      `the cluster ${
        JSON.stringify(clusterName)
      } is new and starts empty, but its table also holds ${named}${more}. ` +
        "If you meant one of those, correct 'clusterName'. To rename a cluster, back it up under its old name and restore it under the new one",
    );
  }

  #written({ state }: Document): void {
    this.#state = state;
    this.#options.written(state);
    this.#controller.changed();
  }

  /**
   * Retries for the length of an election in etcd, since leases may expire before the next renewal.
   */
  async #verify(): Promise<boolean> {
    const { clock, timing } = this.#options;
    for (const untilMs = clock.now() + timing.attemptMs;;) {
      const waitMs = this.#verifiedMs + MIN_INTERVAL_MS - clock.now();
      if (waitMs > 0) await pause(clock, waitMs, this.key.signal);
      this.#verifiedMs = clock.now();
      try {
        return await this.key.verify();
      } catch (error) {
        if ((error as KeyValueError).reason !== "away" || clock.now() > untilMs) throw error;
        await pause(clock, timing.retryMs, this.key.signal);
      }
    }
  }
}
