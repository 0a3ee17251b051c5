/**
 * Gives a thread to every member in virtual time of the test files that are loaded after this one:
 * `deno task test deno --together tests/support/threaded.ts FILE…`.
 *
 * @module
 */
import { Cluster } from "../../cluster/cluster.ts";
import { CREATE_LIFECYCLE, type CreateLifecycle } from "../../cluster/member_lifecycle.ts";
import { withThread } from "../../cluster/thread/join.ts";
import type { JoinSettings } from "../../cluster/thread/protocol.ts";
import { backendOf } from "../../cluster/coordination/coordination.ts";

// All options inherit it, except those of an engine, which have their own.
Object.defineProperty(Object.prototype, CREATE_LIFECYCLE, {
  get(this: JoinSettings): CreateLifecycle | undefined {
    if (backendOf(this.coordination!)?.simulatedHost === undefined) return undefined;
    return withThread(Cluster, { ...this, thread: true })[CREATE_LIFECYCLE];
  },
});
