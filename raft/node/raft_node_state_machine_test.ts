// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { describe, it } from "node:test";
import { SILENT } from "../../kit/logger.ts";
import { abc, Group, initialVoters, line, refused, wrapped } from "./_harness_nodes.ts";

const ONE = Uint8Array.of(1);
const alone = { bootstrap: initialVoters(["a"]) };
const session = (sequence) => ({ session: { client: "c", sequence } });

class Counter {
  value = 0;
  apply(commands) {
    return commands.map(() => ++this.value);
  }
  snapshot() {
    return [line(`${this.value}`)];
  }
  async restore(chunks) {
    let text = "";
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
    this.value = Number(text);
  }
}

/** Outlives its node, as data on disk does. */
class DiskCounter extends Counter {
  index = 0;
  restores = [];
  appliedIndexOnDisk() {
    return Promise.resolve(this.index);
  }
  apply(commands) {
    this.index = commands.at(-1).index;
    return super.apply(commands);
  }
  async restore(chunks, { index }) {
    await super.restore(chunks);
    this.restores.push(this.index = index);
  }
}

async function startAlone(group, stateMachine, options = {}) {
  await group.stop("a").catch(() => {});
  const node = await group.start("a", { ...alone, stateMachine, ...options });
  await group.leader();
  await group.time.value(node.readIndex());
  return node;
}

async function proposeMany(group, node, count) {
  for (let i = 0; i < count; i++) await group.time.value(node.propose(ONE));
}

/** Delays the creation of each snapshot by 50 ms. */
const slowStore = (group, over = (sink) => sink) => ({
  wrapSnapshots: (store) =>
    wrapped(store, {
      create: async (meta) => {
        await new Promise((resolve) => group.time.setTimer(50, resolve));
        return over(await store.create(meta));
      },
    }),
});

describe("A state machine's snapshot()", () => {
  function* generator() {
    yield line(`${this.value}`);
  }
  async function* asyncGenerator() {
    yield line("0");
    yield line(`${await this.value}`);
  }
  const forms = {
    "a generator": () => generator,
    "an async generator": () => asyncGenerator,
    "a bound generator": (machine) => generator.bind(machine),
  };
  for (const [name, form] of Object.entries(forms)) {
    it(`holds exactly the state at its index, as ${name}`, async () => {
      const [group, machine, restarted] = [new Group(), new Counter(), new Counter()];
      machine.snapshot = form(machine);
      const node = await startAlone(group, machine, slowStore(group));
      await proposeMany(group, node, 3);
      await group.time.value(Promise.all([node.snapshot(), node.propose(ONE)]));
      await startAlone(group, restarted);
      assertEquals(restarted.value, 4);
      await group.close();
    });
  }

  it("does not delay commands if it only returns a generator", async () => {
    const [group, machine] = [new Group(), new Counter()];
    machine.snapshot = () => generator.call({ value: machine.value });
    const node = await startAlone(group, machine, slowStore(group));
    const snapshot = node.snapshot();
    await proposeMany(group, node, 1);
    assertEquals(node.stats.snapshots.taken, 0);
    await group.time.value(snapshot);
    await group.close();
  });

  it("lets commands continue before the snapshot is synced", async () => {
    const [group, machine, sync] = [new Group(), new Counter(), Promise.withResolvers()];
    machine.snapshot = generator;
    const slowSync = (sink) =>
      wrapped(sink, { commit: () => sync.promise.then(() => sink.commit()) });
    const node = await startAlone(group, machine, slowStore(group, slowSync));
    const snapshot = node.snapshot();
    await proposeMany(group, node, 1);
    sync.resolve();
    await group.time.value(snapshot);
    await group.close();
  });

  const fail = () => {
    throw new Error("no space");
  };
  const failures = {
    "the store cannot create it": [generator, fail],
    "a write fails": [generator, (sink) => wrapped(sink, { write: fail })],
    "the generator throws": [function* () {
      yield fail();
    }],
  };
  for (const [name, [snapshot, over]] of Object.entries(failures)) {
    it(`lets commands continue when ${name}`, async () => {
      const [group, machine] = [new Group(), Object.assign(new Counter(), { snapshot })];
      const node = await startAlone(group, machine, slowStore(group, over));
      await assertRejects(() => group.time.value(node.snapshot()), Error, "no space");
      await proposeMany(group, node, 1);
      await group.close();
    });
  }

  it("lets commands continue when the latest snapshot is current", async () => {
    const [group, machine] = [new Group(), Object.assign(new Counter(), { snapshot: generator })];
    const node = await startAlone(group, machine);
    await group.time.value(node.snapshot());
    await group.time.value(node.snapshot());
    await proposeMany(group, node, 1);
    await group.close();
  });
});

describe("A result that the codec cannot handle", () => {
  it("is returned through a follower, with a warning", async () => {
    const [group, warnings] = [new Group(), []];
    const logger = { ...SILENT, warn: (message) => warnings.push(message) };
    for (const id of abc) {
      const stateMachine = Object.assign(new Counter(), { value: 0n });
      const bootstrap = initialVoters(abc);
      await group.start(id, { bootstrap, stateMachine, forwardProposals: true, logger });
    }
    const [follower] = group.others(await group.leader());
    assertEquals((await group.time.value(follower.propose(ONE))).result, 1n);
    assertEquals((await group.time.value(follower.propose(ONE))).result, 2n);
    assertEquals(group.nodes.map((node) => node.failure), [undefined, undefined, undefined]);
    assert(warnings.some((message) => message.includes("'results' codec")));
    await group.close();
  });

  const circular = {};
  circular.self = circular;
  const throwing = (thrown) => () => {
    throw thrown;
  };
  const kinds = {
    "a bigint": [1n, undefined, /bigint/i],
    "a cycle": [circular, undefined, /circular|cyclic/i],
    "a throwing toJSON": [{ toJSON: throwing(new Error("private")) }, undefined, /private/],
    "an encoder that throws null": [1, { encode: throwing(null) }, /null/],
    "an encoder that returns a string": [1, { encode: String }, /must return a Uint8Array/],
    "a throwing decoder": [1, { encode: () => ONE, decode: throwing(new Error("torn")) }, /torn/],
  };
  for (const [name, [result, results, cause]] of Object.entries(kinds)) {
    it(`fails only duplicates, also after a replay and a restore: ${name}`, async () => {
      const group = new Group();
      for (const step of ["first", "replayed", "restored"]) {
        const machine = Object.assign(new Counter(), { results });
        machine.apply = (commands) => commands.map(() => (machine.value++, result));
        const node = await startAlone(group, machine, { logger: false });
        if (step === "first") {
          assert((await group.time.value(node.propose(ONE, session(1)))).result === result);
        }
        const error = await refused(group, node.propose(ONE, session(1)));
        assertEquals([error.reason, error.outcome, machine.value], ["resultLost", "unknown", 1]);
        assert(cause.test(error.message) && cause.test(error.cause.message), error.message);
        if (step === "replayed") await group.time.value(node.snapshot());
      }
      await group.close();
    });
  }
});

describe("A state machine with data on disk", () => {
  it("gets each command once, and no older snapshot", async () => {
    const [group, machine] = [new Group(), new DiskCounter()];
    let node = await startAlone(group, machine);
    await proposeMany(group, node, 10);
    node = await startAlone(group, machine);
    await proposeMany(group, node, 1);
    await group.time.value(node.snapshot());
    node = await startAlone(group, machine); // the snapshot is at its index
    await proposeMany(group, node, 2);
    await startAlone(group, machine);
    assertEquals([machine.value, machine.restores], [13, []]);
    await group.close();
  });

  it("catches up from the log or the snapshot after losing its last writes", async () => {
    const [group, machine] = [new Group(), new DiskCounter()];
    const node = await startAlone(group, machine);
    const states = [];
    for (let i = 0; i < 6; i++) {
      states.push({ value: machine.value, index: machine.index });
      if (i === 3) await group.time.value(node.snapshot());
      await group.time.value(node.propose(ONE, i % 2 ? session(i) : {}));
    }
    for (const [i, state] of states.entries()) {
      const reverted = Object.assign(new DiskCounter(), state);
      await startAlone(group, reverted);
      assertEquals([reverted.value, reverted.restores], [6, i < 3 ? [states[3].index] : []]);
    }
    await group.close();
  });

  it("deduplicates skipped commands, and keeps the results in the snapshot", async () => {
    const [group, machine] = [new Group(), new DiskCounter()];
    let node = await startAlone(group, machine);
    await group.time.value(node.propose(ONE, session(1)));
    await group.time.value(node.snapshot());
    await group.time.value(node.propose(ONE, session(2)));
    for (let restarts = 0; restarts < 2; restarts++) {
      node = await startAlone(group, machine);
      assertEquals((await group.time.value(node.propose(ONE, session(1)))).result, 1);
      const error = await refused(group, node.propose(ONE, session(2)));
      assertEquals([error.reason, error.cause], ["resultLost", undefined]);
      assertStringIncludes(error.message, "applied once");
      assertEquals((await group.time.value(node.propose(ONE, session(3)))).result, 3);
      await group.time.value(node.snapshot());
    }
    assertEquals(machine.value, 3);
    await group.close();
  });

  it("is not captured before the replay has reached its index", async () => {
    const [group, machine, fresh] = [new Group(), new DiskCounter(), new Counter()];
    await proposeMany(group, await startAlone(group, machine), 10);
    await group.stop("a");
    const options = { ...alone, stateMachine: machine, maxBatchCommands: 1, snapshotEntries: 3 };
    const node = await group.start("a", options);
    assertEquals((await group.time.value(node.snapshot())).index, machine.index);
    await startAlone(group, fresh);
    assertEquals(fresh.value, 10);
    await group.close();
  });

  it("restores the leader's snapshot when it has fallen behind", async () => {
    const group = new Group();
    const machines = Object.fromEntries(abc.map((id) => [id, new DiskCounter()]));
    const start = (id) =>
      group.start(id, {
        bootstrap: initialVoters(abc),
        stateMachine: machines[id],
        trailingEntries: 0,
      });
    for (const id of abc) await start(id);
    const leader = await group.leader();
    const { id } = group.others(leader)[0];
    await proposeMany(group, leader, 3);
    await group.stop(id);
    await proposeMany(group, leader, 3);
    const { index } = await group.time.value(leader.snapshot());
    await proposeMany(group, leader, 1);
    for (let restarts = 0; restarts < 2; restarts++) {
      await group.time.value((await start(id)).readIndex());
      assertEquals([machines[id].value, machines[id].restores], [7, [index]]);
      await group.stop(id);
    }
    await group.close();
  });

  it("finishes its write before the node has closed, unless that takes over timeoutMs", async () => {
    for (const [writeMs, value] of [[900, 1], [1_100, 0]]) {
      const [group, machine] = [new Group(), new DiskCounter()];
      const node = await startAlone(group, machine, { timeoutMs: 1_000 });
      let isWriting = false;
      machine.apply = async (commands) => {
        isWriting = true;
        await new Promise((resolve) => group.time.setTimer(writeMs, resolve));
        return DiskCounter.prototype.apply.call(machine, commands);
      };
      node.propose(ONE).catch(() => {});
      await group.time.until("it writes", () => isWriting);
      await group.time.value(node.close());
      assertEquals(machine.value, value);
    }
  });

  it("is refused when it is ahead of the log", async () => {
    const [group, stateMachine] = [new Group(), new DiskCounter()];
    await proposeMany(group, await startAlone(group, stateMachine), 2);
    await group.stop("a");
    const start = () => group.start("a", { ...alone, stateMachine });
    stateMachine.index++;
    await assertRejects(start, RangeError, "has applied index 5, but its log ends at 4");
    group.wipe("a");
    await assertRejects(start, RangeError, "its log ends at 0");
  });

  it("is refused when it reports no index", async () => {
    const start = (appliedIndexOnDisk) =>
      new Group().start("a", {
        ...alone,
        stateMachine: Object.assign(new Counter(), { appliedIndexOnDisk }),
      });
    await assertRejects(() => start(0), TypeError, "must be a function");
    for (const index of [undefined, null, -1, 0.5, "0", 0n]) {
      await assertRejects(() => start(() => index), RangeError, "must be an integer");
    }
    await assertRejects(() => start(() => Promise.reject(new Error("locked"))), Error, "locked");
  });
});
