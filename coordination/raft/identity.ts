/**
 * A member's persistent identity, and its transitions between Raft groups.
 *
 * @module
 */
import type { Transport } from "../../transport/transport.ts";
import {
  type ClusterKnowledge,
  isAfter,
  nextId,
  NOWHERE,
  type Position,
} from "../core/bootstrap/hello.ts";
import { type MemberId, memberId, NO_STATE, type State } from "../core/state.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { AskMember } from "../controller/replica_recovery.ts";
import { Group, survive } from "./group.ts";
import { raftId } from "./raft_id.ts";
import type { MemberIdentity, MemberStorage } from "../storage/member_storage.ts";

/** Options of {@link Belonging}. */
export interface BelongingOptions extends StrategyOptions {
  readonly leaseMs: number;
  readonly stores: MemberStorage;
  readonly snapshotEntries?: number;
  /** Creates the transport of each Raft group. */
  readonly raftTransport: () => Transport;
  /** Called when the group changes, which invalidates the session. */
  readonly groupChanged: () => void;
  /** Called when the group has a possibly new leader. */
  readonly led: () => void;
  /** Called when the Raft node has halted, as after a failed log write. */
  readonly halted: (error: Error) => void;
  readonly askMember: AskMember;
}

/** Minimum interval between writes of `state.json`. */
const SHOW_EVERY_MS = 1_000;

/** One member's identity and current Raft group. */
export class Belonging {
  readonly #options: BelongingOptions;
  #life: number;
  #only: string | undefined;
  #group: Group | undefined;
  /** The Raft id under which the local log was written. */
  #raftId = "";
  /**
   * A lost cluster's log, kept until its successor's state arrives, since the bootstrapping member
   * may crash first.
   */
  #former: { readonly id: string; readonly position: Position; restore(): void } | undefined;
  #cancelShow: (() => void) | undefined;
  #closed = false;

  constructor(options: BelongingOptions) {
    this.#options = options;
    this.#life = Math.floor(options.wallMs());
  }

  get life(): number {
    return this.#life;
  }

  get member(): MemberId {
    return memberId(this.#options.name, this.#life);
  }

  /** The cluster that evicted this member, and the only one that it may join. */
  get only(): string | undefined {
    return this.#only;
  }

  get group(): Group | undefined {
    return this.#group;
  }

  get state(): State {
    return this.#group?.state ?? NO_STATE;
  }

  /** Describes the cluster for hellos. */
  knowledge(works: boolean): ClusterKnowledge | undefined {
    const group = this.#group;
    return group &&
      {
        id: group.cluster,
        voters: group.voters,
        outgoing: group.outgoing,
        position: this.#former?.position ?? group.position,
        works,
      };
  }

  /** Loads what the previous process saved. */
  async wake(): Promise<void> {
    const { stores, logger } = this.#options;
    const memory = await stores.open();
    if (memory === undefined) return;
    this.#life = memory.life;
    this.#only = memory.only;
    if (memory.cluster === undefined) return;
    await this.#open(memory.cluster, { id: memory.raftId! });
    const group = this.#group!;
    if (group.position !== NOWHERE) {
      return logger.info("goes on as a member", { cluster: memory.cluster });
    }
    // The previous process ended before it wrote a log entry.
    this.#group = undefined;
    this.outlive(this.#life);
    this.#options.groupChanged();
    await group.close();
  }

  /** Bootstraps a one-member cluster, or re-bootstraps from the local state. */
  async found(): Promise<void> {
    const { random, stores, logger, profile } = this.#options;
    const before = this.#group;
    const former = this.#former;
    const mark = Math.floor(random() * 2 ** 32).toString(16).padStart(8, "0");
    if (before === undefined || (former ?? before).position === NOWHERE) { // its log is empty
      await before?.close();
      await this.#open(`${mark}.1`, { founds: true });
    } else {
      const { cluster } = before;
      await before.close();
      former?.restore();
      const id = former?.id ?? this.#raftId;
      const next = nextId(cluster, mark);
      // Save the new id first: after a crash, this member must not be sole voter under the old one.
      await stores.remember({ ...this.#memory, cluster: next, raftId: id });
      await survive({ cluster, id, addr: profile().addr }, stores.again(), logger);
      await this.#open(next, { id });
    }
    const group = this.#group!;
    await group.found();
    logger.info("founded a cluster", { cluster: group.cluster });
  }

  /** Opens the group of a cluster that admitted this member. */
  async enter(cluster: string): Promise<void> {
    if (this.#group?.cluster === cluster) return; // Raft refuses a second log under one name
    const before = this.#group;
    const restore = this.#options.stores.setAside?.();
    this.#former = before && restore && isAfter(cluster, before.cluster)
      ? this.#former ?? { id: this.#raftId, position: before.position, restore }
      : undefined;
    await before?.close();
    this.#only = undefined;
    await this.#open(cluster, {});
    this.#options.logger.info("joined a cluster", { cluster });
  }

  /** Chooses an incarnation above the given one, which used the same name. */
  outlive(life: number): void {
    this.#life = Math.max(Math.floor(this.#options.wallMs()), life + 1);
  }

  /** After an eviction, starts a new incarnation that rejoins the same cluster. */
  async forget(cluster: string): Promise<void> {
    const { stores, logger, groupChanged } = this.#options;
    const group = this.#group;
    if (group?.cluster !== cluster) return;
    logger.warn("this member was taken out; it joins again", { cluster });
    this.#group = undefined;
    // Without persistence that cluster may disappear permanently, so any other will do.
    if (stores.durable) this.#only = cluster;
    this.outlive(this.#life);
    groupChanged();
    await group.close();
    await stores.remember(this.#memory);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#cancelShow?.();
    await this.#group?.close();
    await this.#options.stores.close();
  }

  /** The identity to persist. */
  get #memory(): MemberIdentity {
    const { name, clusterName } = this.#options;
    return {
      name,
      clusterName,
      life: this.#life,
      ...(this.#group !== undefined && { cluster: this.#group.cluster, raftId: this.#raftId }),
      ...(this.#only !== undefined && { only: this.#only }),
    };
  }

  async #open(
    cluster: string,
    { founds = false, id }: { readonly founds?: boolean; readonly id?: string },
  ): Promise<void> {
    const { stores, profile, leaseMs, groupChanged, led, logger } = this.#options;
    groupChanged();
    this.#raftId = id ?? raftId(this.member, cluster);
    const group = await Group.open({
      cluster,
      member: this.member,
      id: this.#raftId,
      addr: profile().addr,
      transport: this.#options.raftTransport(),
      stores: id === undefined
        ? await stores.fresh({ ...this.#memory, cluster, raftId: this.#raftId })
        : stores.again(),
      founds,
      snapshotEntries: this.#options.snapshotEntries,
      leaseMs,
      askMember: this.#options.askMember,
      around: {
        ...this.#options,
        changed: (state) => {
          if (state.cluster === cluster) this.#former = undefined;
          this.#options.changed(state);
          this.#show();
        },
      },
    });
    this.#group = group;
    if (this.#closed) return await group.close();
    const { events } = group.node;
    events.addEventListener("role", ({ detail }) => {
      if (detail.leader !== undefined) led();
    });
    events.addEventListener("halted", ({ detail }) => {
      logger.error("this member takes part no more until it is started again", { error: detail });
      group.controller.close();
      this.#options.halted(detail);
    });
  }

  /** With persistence, schedules a human-readable dump of the state. */
  #show(): void {
    const { stores, clock, logger } = this.#options;
    if (!stores.durable || this.#closed) return;
    this.#cancelShow ??= clock.setTimer(SHOW_EVERY_MS, () => {
      this.#cancelShow = undefined;
      stores.show(this.state).catch((error) =>
        logger.warn("state.json was not written", { error })
      );
    });
  }
}
