/**
 * Views from the document in etcd. The reader comes with what `etcd()` returns, so that a bundle for the browser has nothing of it.
 *
 * @module
 */
import type { State } from "../coordination/core/state.ts";
import { Views } from "../coordination/view.ts";
import { misuse } from "../../kit/pure/options.ts";
import type { Cache, Source } from "./cache.ts";
import type { Settings } from "./options.ts";

type Follow = (options: {
  readonly clusterName: string;
  readonly signal: AbortSignal;
  changed(state: State): void;
  failed(error: Error): void;
}) => Promise<void>;

/** @throws {TypeError} When the option was not made by `etcd()`. */
export function etcdSource(
  { etcd, clusterName = "" }: Settings,
  cache: Cache,
  closed: AbortSignal,
): Source {
  const follow = (etcd as unknown as Record<symbol, Follow> | null)
    ?.[Symbol.for("@ck/cluster follow")];
  if (follow === undefined) {
    throw new TypeError(misuse("create a client", "'etcd' must be made by etcd()", etcd?.name));
  }
  const views = new Views();
  let problems: readonly string[] = [];
  const accept = (state: State): readonly string[] => {
    if (state.partitions.length === 0) return ["the cluster has not begun yet"];
    try {
      const topology = {
        cluster: clusterName,
        hash: state.hash,
        agreed: true,
        current: true,
        view: views.of(state),
      };
      return cache.offer(topology) ? [] : ["etcd has an older view than one seen before"];
    } catch (error) {
      return [`etcd: ${(error as Error).message}`];
    }
  };
  return {
    get problems() {
      return problems;
    },
    follow: () =>
      follow({
        clusterName,
        signal: closed,
        changed: (state) => problems = accept(state),
        failed: ({ message }) => problems = [message],
      }),
    async refresh() {
      const once = new AbortController();
      let isAnswered = false;
      await follow({
        clusterName,
        signal: AbortSignal.any([closed, once.signal]),
        changed(state) {
          accept(state);
          isAnswered = true;
          once.abort();
        },
        failed: () => once.abort(),
      }).catch(() => {});
      return isAnswered;
    },
  };
}
