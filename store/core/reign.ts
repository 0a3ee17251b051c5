import {
  type Answer,
  type Append,
  type Change,
  compareAttempts,
  type CopyId,
  type Fill,
  type RequestId,
  type Table,
} from "./change.ts";
import type { Copy } from "./copy.ts";
import { type Follower, Followers, type ReignEffect } from "./follower.ts";

/** Bytes of changes in one message, at most, but for one that is longer. */
const MOST_MESSAGE_BYTES = 1024 * 1024;

/** One reign over one partition: numbers changes, and confirms those that all synced copies have. */
export class Reign {
  readonly number: number;
  readonly copy: Copy;
  /** Up to where the own disk has the changes; without one, all. */
  saved: number;
  readonly #silentMs: number;
  #table: Table;
  #lastMs: number;
  /** The first change of this reign: once it is confirmed, so is all before it. */
  readonly #from: number;
  /** What was confirmed when it began. */
  readonly #base: number;
  readonly #followers: Followers;

  constructor(copy: Copy, table: Table, nowMs: number, silentMs: number) {
    this.number = table.reign;
    this.copy = copy;
    this.#table = table;
    if (copy.followers?.reign !== table.reign) copy.followers = new Followers(table.reign);
    this.#followers = copy.followers;
    this.#followers.update(table);
    for (const follower of this.#followers.values()) follower.askedMs = undefined;
    this.#silentMs = silentMs;
    this.#lastMs = nowMs;
    this.#base = copy.done;
    this.saved = copy.note === undefined ? Infinity : 0;
    copy.fence(table.reign);
    this.#from = this.append([], undefined, nowMs).position;
    this.settle();
  }

  /** Whether confirmed values may be read: all that earlier leaders confirmed is among them. */
  get ready(): boolean {
    return this.copy.done >= this.#from;
  }

  /** All other copies. */
  get others(): readonly CopyId[] {
    return this.#followers.copies;
  }

  /** The table has changed. @returns What is confirmed by that. */
  update(table: Table): readonly Change[] {
    this.#table = table;
    this.#followers.update(table);
    return this.settle();
  }

  /** Adds a change. */
  append(sets: Change["sets"], by: RequestId | undefined, nowMs: number): Change {
    const { copy } = this;
    const passedMs = Math.max(0, Math.floor(nowMs - this.#lastMs));
    const timeMs = (copy.log.at(copy.last)?.timeMs ?? copy.timeMs) + passedMs;
    this.#lastMs += passedMs;
    const change = { position: copy.last + 1, reign: this.number, timeMs, sets, by };
    copy.put(change);
    return change;
  }

  /** What a copy is to get next. */
  messageFor(to: CopyId, nowMs: number): Append {
    const { copy } = this;
    const follower = this.#of(to);
    follower.askedMs ??= nowMs;
    follower.told = copy.done;
    let from = follower.next ?? this.#base;
    let changes = copy.log.after(from, MOST_MESSAGE_BYTES);
    if (changes === undefined) changes = copy.log.after(from = copy.done, MOST_MESSAGE_BYTES)!; // ask what it has
    return {
      type: "append",
      to,
      synced: this.#table.synced.includes(to),
      reign: this.number,
      before: copy.markAt(from),
      changes,
      confirmed: copy.done,
    };
  }

  /** Who has what. */
  get table(): Table {
    return this.#table;
  }

  /** From where on a copy gets changes next. */
  sentTo(to: CopyId): number | undefined {
    return this.#of(to).next;
  }

  /** Whether a copy lacks something that it could get now. */
  lags(to: CopyId): boolean {
    const follower = this.#of(to);
    return (follower.next ?? -1) < this.copy.last;
  }

  /** Whether a copy is to hear something though nobody writes. */
  isOwedWord(to: CopyId): boolean {
    return this.lags(to) || this.#of(to).told < this.copy.done || this.#table.behind.includes(to);
  }

  /** Takes the answer to a message. */
  answered(
    { to: from, synced: wasSynced }: Append,
    answer: Answer,
    nowMs: number,
  ): readonly ReignEffect[] {
    const { number, synced, behind } = this.#table;
    const follower = this.#of(from);
    const isSynced = synced.includes(from);
    if (!isSynced && !behind.includes(from)) return [];
    if (answer.type === "deposed") return [{ type: "deposed" }];
    if (answer.type === "gone") {
      return isSynced
        ? answer.number >= number ? [{ type: "lost", copy: from, number }] : []
        : this.#fill(from, nowMs);
    }
    follower.askedMs = undefined;
    const { match, have, whole, attempt, carried = number } = answer;
    const { feed } = follower;
    const lacks = match === undefined && this.copy.log.after(have, 0) === undefined;
    // Its disk has lost what it had said to have.
    if (lacks && isSynced && wasSynced) return [{ type: "lost", copy: from, number }];
    if (
      (feed !== undefined && compareAttempts(attempt, feed.attempt) !== 0) ||
      (!whole && feed === undefined) || lacks
    ) {
      return this.#fill(from, nowMs);
    }
    if (match === undefined) {
      follower.next = have;
      return [];
    }
    follower.next = Math.max(match, follower.next ?? 0);
    if (!whole) return this.#fill(from, nowMs);
    if (isSynced) follower.feed = undefined;
    follower.match = Math.max(match, follower.match);
    if (isSynced || wasSynced || carried < number) return [];
    if (match >= this.copy.done) follower.counted = true; // from now on nothing is confirmed without it
    return follower.counted && follower.match >= this.copy.done
      ? [{ type: "promote", copy: from, number }]
      : [];
  }

  /** Looks who is silent. */
  look(nowMs: number): readonly ReignEffect[] {
    const { number, synced, down, floor } = this.#table;
    return this.others.flatMap((copy): readonly ReignEffect[] => {
      const follower = this.#of(copy);
      if (follower.askedMs === undefined) return [];
      // Who is down was silent for a lease already, or said that it ends.
      if (nowMs - follower.askedMs <= this.#silentMs && !down.includes(copy)) return [];
      if (synced.includes(copy)) {
        const living = synced.filter((one) => one !== copy && !down.includes(one));
        return living.length >= floor ? [{ type: "demote", copy, number }] : [];
      }
      return follower.counted ? [{ type: "renumber", number }] : [];
    });
  }

  /** Confirms what all synced copies have. @returns The changes that became so. */
  settle(): readonly Change[] {
    const { synced, leader, floor } = this.#table;
    if (synced.length < floor) return [];
    let all = Math.min(this.copy.last, this.saved);
    for (const copy of synced) {
      if (copy !== leader) all = Math.min(all, this.#of(copy).match);
    }
    for (const { counted, match } of this.#followers.values()) {
      if (counted) all = Math.min(all, match);
    }
    return all >= this.#from ? this.copy.confirm(all) : [];
  }

  /** From where on changes are needed by those that are being filled. */
  neededFrom(nowMs: number): number {
    let from = Infinity;
    for (const copy of this.#table.behind) {
      const { feed, next } = this.#of(copy);
      if (feed !== undefined && nowMs <= feed.untilMs && next !== undefined) {
        from = Math.min(from, next);
      }
    }
    return from;
  }

  /** Never one that is synced, or may be by now. */
  #fill(to: CopyId, nowMs: number): readonly ReignEffect[] {
    const { copy } = this;
    const follower = this.#of(to);
    const isUnderWay = follower.feed !== undefined && nowMs <= follower.feed.untilMs;
    if (!this.#table.behind.includes(to) || follower.counted || isUnderWay) return [];
    const attempt = this.#followers.nextAttempt();
    follower.feed = { attempt, untilMs: nowMs + FILL_TIMEOUT_MS };
    follower.next = copy.done;
    follower.match = 0;
    const from = copy.markAt(copy.done);
    const fill: Fill = {
      type: "fill",
      to,
      reign: this.number,
      attempt,
      from,
      timeMs: copy.timeMs,
    };
    return [{ type: "fill", fill }];
  }

  /** A piece arrived, and the filling is not begun anew; or it did not, and soon it is. */
  filling({ to, attempt }: Fill, hasArrived: boolean, nowMs: number): void {
    const follower = this.#of(to);
    if (follower.feed?.attempt !== attempt) return;
    const forMs = hasArrived ? FILL_TIMEOUT_MS : this.#silentMs / 10;
    follower.feed = { attempt, untilMs: nowMs + forMs };
  }

  #of(copy: CopyId): Follower {
    return this.#followers.of(copy);
  }
}

/** Without progress for so long, a copy is filled from the beginning. */
const FILL_TIMEOUT_MS = 10_000;
