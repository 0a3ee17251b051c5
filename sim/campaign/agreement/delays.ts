/**
 * Measures how long SWIM's nodes take to agree on a change. Each function returns the milliseconds
 * of `count` trials.
 *
 * @module
 */
import type { GossipStrategy } from "../../../gossip/strategy.ts";
import type { PacketMessage } from "../../../gossip/swim/messages.ts";
import { decodeStateMessage } from "../../../gossip/swim/wire/ckit.ts";
import { encodeMessage } from "../../../gossip/swim/wire/messages_codec.ts";
import { PacketCodec } from "../../../gossip/swim/wire/packet.ts";
import type { Setting } from "../../charts/measure.ts";
import { between, chance, oneOf } from "../../draw.ts";
import { ChangingCluster } from "./changes.ts";

/** Longer than the presets keep the record of a departed node. */
const LONG_MS = 90_000;

/**
 * From a change until every view shows it. In every third trial up to three nodes change within a
 * few milliseconds, and the time counts from the first.
 */
export function changeMs(setting: Setting, count: number): readonly number[] {
  const world = new ChangingCluster(setting);
  const { cluster, random, subjects } = world;
  return Array.from({ length: count }, (_, trial) => {
    world.advance(between(random, 0, chance(random, 0.05) ? LONG_MS : 2000));
    world.advance(LONG_MS, () => [...cluster.alive()].every(({ phase }) => phase === "running"));
    const since = world.nowMs;
    const draws = Array.from({ length: trial % 3 === 0 ? 3 : 1 }, () => oneOf(random, subjects));
    for (const [index, slot] of [...new Set(draws)].entries()) {
      if (index > 0) world.advance(random() * 20);
      world.change(slot);
    }
    return world.nowMs - since + world.agree();
  });
}

/** From a change in a quiet cluster until every view shows it. */
export function loneChangeMs(setting: Setting, count: number): readonly number[] {
  const world = new ChangingCluster(setting);
  return Array.from({ length: count }, () => {
    world.change(nextPair(world).subject);
    return world.agree();
  });
}

/** From the end of a storm until every view is correct. In it, all nodes change tags three times. */
export function stormMs(setting: Setting, count: number): readonly number[] {
  const world = new ChangingCluster(setting);
  const { slots } = world.cluster;
  return Array.from({ length: count }, () => {
    world.advance(2000);
    for (const { index } of [...slots, ...slots, ...slots]) {
      world.advance(world.random() * 1000 / slots.length);
      world.retag(index);
    }
    return world.agree();
  });
}

/** From a change until every view shows it, while one node receives no gossip about it at all. */
export function missedMs(setting: Setting, count: number): readonly number[] {
  let miss: Miss | undefined;
  const strategy = withholding(setting.strategy, () => miss);
  const world = new ChangingCluster({ ...setting, strategy });
  const { slots } = world.cluster;
  return Array.from({ length: count }, () => {
    const { subject, bystander } = nextPair(world);
    miss = { by: slots[bystander]!.name, about: slots[subject]!.name };
    world.change(subject);
    const tookMs = world.agree();
    miss = undefined;
    return tookMs;
  });
}

/**
 * From the end of a node's pause until every view is correct. Another node changes during the
 * pause, and all that is sent to the paused one is lost.
 */
export function pausedMs(setting: Setting, count: number): readonly number[] {
  const world = new ChangingCluster(setting);
  const { cluster, random } = world;
  return Array.from({ length: count }, () => {
    const { subject, bystander } = nextPair(world);
    const pauseMs = between(random, 500, chance(random, 0.1) ? LONG_MS : 5000);
    cluster.running(bystander)!.pause(pauseMs);
    const heal = cluster.network.conditions.begin({
      cut: true,
      covers: (_, to) => to === bystander,
    });
    world.change(subject);
    world.advance(pauseMs);
    heal();
    return world.agree();
  });
}

/** Lets the last change settle, and draws the next node to change and one that never does. */
function nextPair(world: ChangingCluster): { subject: number; bystander: number } {
  const { cluster, random, subjects } = world;
  world.advance(between(random, 5000, 10_000));
  const others = cluster.slots.filter(({ index }) => !subjects.includes(index));
  return { subject: oneOf(random, subjects), bystander: oneOf(random, others).index };
}

interface Miss {
  /** The name of the node that misses updates. */
  readonly by: string;
  /** The name of their subject. */
  readonly about: string;
}

/** Removes the updates of the current miss from incoming packets, and keeps the other messages. */
function withholding(strategy: GossipStrategy, current: () => Miss | undefined): GossipStrategy {
  return {
    ...strategy,
    create(context) {
      const core = strategy.create(context);
      const step = core.step.bind(core);
      const codec = new PacketCodec({ label: context.clusterName, random: context.random });
      core.step = (input, now) => {
        const miss = current();
        if (input.type !== "packet" || miss?.by !== context.name) return step(input, now);
        const kept = codec.open(input.bytes).messages.filter((one) =>
          subjectOf(one) !== miss.about
        );
        return codec.seal(kept.map(encodeMessage), { crc: false })
          .flatMap((bytes) => step({ type: "packet", bytes }, now));
      };
      return core;
    },
  };
}

function subjectOf(message: PacketMessage): string | undefined {
  if (message.type === "user") return decodeStateMessage(message.payload).nodeName;
  return message.type === "alive" || message.type === "dead" ? message.node : undefined;
}
