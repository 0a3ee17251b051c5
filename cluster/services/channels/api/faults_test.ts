// @ts-nocheck: test code
import { assert } from "@std/assert";
import process from "node:process";
import { describe, it } from "node:test";
import { Cluster, memory } from "../../../mod.ts";
import { GOSSIP } from "../../../coordination/embedded.ts";
import { inMemory } from "../../../coordination/memory/memory.ts";
import { seeded } from "../../../../kit/pure/_harness_seeded.ts";
import { needs } from "../../../../tests/_needs.ts";
import { channel } from "../../messaging.ts";
import { arrivalsAt } from "./_harness.ts";

const CHANNELS = ["x", "y", "z"];
const logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Plays random calls and faults. Every event gets the next number. */
async function play(world, seed) {
  const random = seeded(seed);
  const pick = (list) => list[Math.floor(random() * list.length)];
  const [members, published, subscriptions] = [[], [], []];
  let [now, joins] = [0, 0];
  const join = async () => {
    const name = `m${++joins}`;
    const cluster = await Cluster.join({ name, coordination: world, partitions: 4, logger });
    // It never subscribes to this channel, and uses none at all until its first call.
    members.push({ name, cluster, shunned: pick(CHANNELS) });
  };
  const use = (member, name) => {
    member.arrivals ??= arrivalsAt(member.cluster);
    return channel(member.cluster, name);
  };
  const publish = (member) => {
    const name = pick(CHANNELS);
    published.push({ member, name, at: ++now });
    return use(member, name).publish([member.name, now]);
  };
  const subscribe = (member) => {
    const name = pick(CHANNELS.filter((one) => one !== member.shunned));
    const one = { member, name, since: Infinity, heard: [], gaps: [] };
    subscriptions.push(one);
    use(member, name).subscribe(([from, sent]) => one.heard.push({ from, sent, at: ++now }), {
      onGap: () => one.gaps.push(++now),
    }).then((subscription) => Object.assign(one, { subscription, since: ++now }), () => {});
  };
  const end = (member) => members.splice(members.indexOf(member), 1)[0].hasEnded = true;

  while (members.length < 5) await join();
  await world.advance(5_000);
  for (let step = 0; step < 120; step++) {
    const [member, draw] = [pick(members), random()];
    const mayEnd = members.length > 4 && joins < 8;
    if (draw < 0.6) void publish(member);
    else if (draw < 0.8) subscribe(member);
    else if (draw < 0.84) {
      const one = pick(subscriptions);
      if (one?.subscription) one.closedAt ??= (one.subscription.close(), ++now);
    } else if (draw < 0.86) {
      const rest = members.filter((one) => one !== member).map(({ name }) => name);
      world.split([member.name], rest);
    } else if (draw < 0.9) world.split();
    else if (draw < 0.91) world.pause(member.name, pick([300, 3_000, 7_000]));
    else if (draw < 0.92 && mayEnd) end(member), world.crash(member.name);
    else if (draw < 0.93 && mayEnd) end(member), await member.cluster.close();
    else if (draw < 0.97 && members.length < 5) world.split(), await join();
    await world.advance(pick([0, 0, 0.2, 0.5, 5, 200, 2_000]));
  }
  world.split();
  // The eviction of dead members is the last gap that they cause.
  const hasDead = ({ cluster }) => cluster.members.length > members.length;
  for (let i = 0; i < 70 && members.some(hasDead); i++) await world.advance(1_000);
  await world.advance(20_000);
  const healedAt = ++now;
  for (const member of members) await publish(member);
  await world.advance(10_000);
  return { members, published, subscriptions, healedAt };
}

function check({ members, published, subscriptions, healedAt }, totals) {
  for (const { member, name, since, closedAt, heard, gaps } of subscriptions) {
    const who = `${name} on ${member.name}, subscribed at ${since}`;
    const last = new Map();
    for (const { from, sent } of heard) {
      assert(sent > (last.get(from) ?? 0), `${who}: ${sent} is a duplicate or out of order`);
      assert(published.find(({ at }) => at === sent).name === name, `${who}: wrong channel`);
      last.set(from, sent);
    }
    const lastCall = Math.max(0, ...gaps, ...heard.map(({ at }) => at));
    assert(!(lastCall > closedAt), `${who}: called after close()`);
    const isOpen = closedAt === undefined && !member.hasEnded;
    assert(!isOpen || since < healedAt, `${who}: subscribe() hangs`);
    assert(!gaps.some((at) => at > healedAt), `${who}: a gap in a healthy cluster`);
    for (const { member: from, at } of published.filter((m) => m.name === name && m.at > since)) {
      const next = heard.find((one) => one.from === from.name && one.sent >= at);
      if (next?.sent === at) totals.delivered++;
      if (next?.sent === at || (next === undefined && !isOpen)) continue;
      totals.lost++;
      assert(
        gaps.some((gap) => gap > at && gap < (next?.at ?? Infinity)),
        `${who}: ${at} of ${from.name} was lost without a gap`,
      );
    }
  }
  for (const member of members) {
    const own = published.filter((one) => one.member === member && one.name === member.shunned);
    const arrived = member.arrivals.filter((name) => name === member.shunned);
    assert(arrived.length === own.length, `${member.name} got messages without a subscriber`);
  }
}

describe("channels under random faults", needs("env"), () => {
  const worlds = {
    "raft()": (seed) => memory({ seed }),
    "gossip()": (seed) => inMemory("gossip", GOSSIP, seed),
  };
  for (const [name, worldOf] of Object.entries(worlds)) {
    it(`keep order, deliver at most once and report every loss, with ${name}`, async () => {
      const [first, count] = (process.env.CHANNEL_SEEDS ?? "1,8").split(",").map(Number);
      const totals = { delivered: 0, lost: 0 };
      for (let seed = first; seed < first + count; seed++) {
        try {
          check(await play(worldOf(seed), seed), totals);
        } catch (cause) {
          throw new Error(`CHANNEL_SEEDS=${seed},1: ${cause}`, { cause });
        }
      }
      assert(
        count < 8 || (totals.lost > 0 && totals.delivered > totals.lost),
        JSON.stringify(totals),
      );
    });
  }
});
